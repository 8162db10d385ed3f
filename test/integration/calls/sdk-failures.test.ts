/** SDK failover and recovery while node processes are killed, paused and restarted. */
import { setImmediate } from 'node:timers/promises';
import test, { type ExecutionContext } from 'ava';
import type { LocalCluster } from '../../../cluster/index.js';
import {
  connectAdmin,
  FulcrumError,
  type Client,
  type ClientEvent,
  type ClientOptions,
  type NodeMetrics,
} from '../../../src/index.js';
import { clientOf, sharedCluster } from '../shared-cluster.js';
import { until } from '../../until.js';
import { untilAnswered } from './client-helpers.js';

/** Generous timeout for calls whose latency is not under test. */
const LONG_TIMEOUT_MS = 30_000;

async function start(
  t: ExecutionContext,
  options: ClientOptions = {},
): Promise<{ cluster: LocalCluster; client: Client }> {
  const cluster = await sharedCluster();
  return { cluster, client: await clientOf(t, cluster, options) };
}

function isConnected(client: Client, node: string): boolean {
  return client.cluster.nodes.find(({ id }) => id === node)!.connected;
}

function nodeMetrics(client: Client, node: string): NodeMetrics {
  return client.metrics().nodes.find((one) => one.node === node)!;
}

/** Returns a key whose writes `node` coordinates. */
async function keyOf(client: Client, node: string): Promise<string> {
  for (let i = 0; i < 200; i += 1) {
    const { receipt } = await client.put(`probe-${i}`, i, { timeoutMs: LONG_TIMEOUT_MS });
    if (receipt.coordinator === node) return `probe-${i}`;
  }
  throw new Error(`none of 200 keys has ${node} as its primary`);
}

/** test/client/nodes/heartbeat.test.ts checks in virtual time how soon the client returns to a node. */
async function untilUsedAgain(client: Client, key: string, node: string): Promise<void> {
  await until(async () => {
    try {
      return (await client.put(key, 'again')).receipt.coordinator === node;
    } catch (error) {
      if (error instanceof FulcrumError) return false;
      throw error;
    }
  }, `${node} is used again`);
}

test.serial('an idle client detects a paused node, reconnects, and uses the node again after it resumes', async (t) => {
  const { cluster, client } = await start(t);
  const key = await keyOf(client, 'n2');
  const told: ClientEvent[] = [];
  client.onEvent((event) => told.push(event));
  await cluster.pause('n2');
  await until(() => !isConnected(client, 'n2'), 'n2 is marked as disconnected');
  const { receipt } = await client.put(key, 'meanwhile', { timeoutMs: LONG_TIMEOUT_MS });
  t.not(receipt.coordinator, 'n2');
  await until(() => !nodeMetrics(client, 'n2').silent, 'the connection to n2 is dropped');
  await cluster.resume('n2');
  await untilUsedAgain(client, key, 'n2');
  // If n2 had lost its quorum, the client reports the failback only at the call after the first one that n2 serves.
  await untilUsedAgain(client, key, 'n2');
  const kinds = told.filter((event) => 'node' in event && event.node === 'n2').map(({ kind }) => kind);
  t.true(kinds.filter((kind) => kind === 'connection').length >= 2, kinds.join());
  t.true(kinds.includes('failover') && kinds.includes('failback'), kinds.join());
});

test.serial('the client fails over from a node killed under load, and uses it again after a restart', async (t) => {
  // A killed node resets its connections, so no attempt has to time out.
  const { cluster, client } = await start(t, { timeoutMs: LONG_TIMEOUT_MS, attemptTimeoutMs: LONG_TIMEOUT_MS });
  const key = await keyOf(client, 'n3');
  const load = Promise.allSettled(Array.from({ length: 200 }, (_, index) => client.put(`load-${index}`, index)));
  await cluster.kill('n3');
  const outcomes = await load;
  const failed = outcomes.flatMap((one) => (one.status === 'rejected' ? [(one.reason as FulcrumError).code] : []));
  t.deepEqual(failed, [], 'calls in flight on the killed node succeed');
  await cluster.restart('n3');
  await untilUsedAgain(client, key, 'n3');
});

test.serial('QUORUM calls fail fast and list the nodes if two of three circuit breakers are open', async (t) => {
  const { cluster, client } = await start(t, { attemptTimeoutMs: 200, breaker: { callsMin: 5 } });
  const keys = [await keyOf(client, 'n1'), await keyOf(client, 'n2')];
  await Promise.all([cluster.pause('n1'), cluster.pause('n2')]);
  const refused = async (): Promise<FulcrumError[]> => {
    const calls = await Promise.allSettled(keys.flatMap((key) => [client.get(key), client.get(key), client.get(key)]));
    return calls
      .map((call) => (call as PromiseRejectedResult).reason as FulcrumError)
      .filter(({ code }) => code === 'CIRCUIT_OPEN');
  };
  const errors: FulcrumError[] = [];
  await until(async () => {
    errors.push(...(await refused()));
    return errors.length > 0;
  }, 'CIRCUIT_OPEN');
  const [error] = errors;
  t.deepEqual(error!.missing?.toSorted(), ['n1', 'n2']);
  t.deepEqual([error!.definite, error!.required, error!.received], [true, 2, 1]);
  t.true(error!.retryAfterMs! > 0);
  await Promise.all([cluster.resume('n1'), cluster.resume('n2')]);
  await until(async () => {
    return client.get(keys[0]!).then(
      () => true,
      () => false,
    );
  }, 'reads succeed again');
});

test.serial('close waits for in-flight calls, even if all nodes stall beyond the attempt timeout', async (t) => {
  const { cluster, client } = await start(t, { timeoutMs: LONG_TIMEOUT_MS });
  await Promise.all(cluster.nodes.map(({ id }) => cluster.pause(id)));
  const ends = { served: 0, givenUp: 0 };
  for (let index = 0; index < 500; index += 1)
    client.put(`closing-${index}`, index).then(
      () => (ends.served += 1),
      () => (ends.givenUp += 1),
    );
  const closed = client.close();
  await until(() => client.metrics().retries > 0, 'calls are retried');
  await Promise.all(cluster.nodes.map(({ id }) => cluster.resume(id)));
  await closed;
  await setImmediate();
  // The number of successful calls depends on how long the nodes stayed paused.
  t.log(JSON.stringify(ends));
  t.is(ends.served + ends.givenUp, 500, 'no calls are in flight');
  t.true(ends.served > 0);
  const late = await t.throwsAsync(client.get('closing-1'), { instanceOf: FulcrumError });
  t.is(late.code, 'UNAVAILABLE');
});

test.serial('an idle client picks up a policy change and the new default level', async (t) => {
  const { cluster, client } = await start(t);
  t.is((await client.put('k', 1)).receipt.level, 'QUORUM');
  const admin = await connectAdmin({ nodes: cluster.addresses });
  t.teardown(() => admin.close());
  await untilAnswered(() => admin.changePolicy('PC/EL'));
  await until(() => client.cluster.policy === 'PC/EL', 'the client has the new policy');
  t.is((await client.put('k', 2)).receipt.level, 'ONE');
  await untilAnswered(() => admin.changePolicy('PC/EC'));
});
