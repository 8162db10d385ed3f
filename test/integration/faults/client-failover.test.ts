/** A client stops using a node that a network fault has cut off, and returns to it afterwards. */
import { setTimeout as sleep } from 'node:timers/promises';
import test from 'ava';
import { FulcrumError, type Client, type ClientEvent, type NodeMetrics } from '../../../src/index.js';
import { clientOf, sharedChaosCluster } from '../shared-cluster.js';
import { until } from '../../until.js';

const CALLERS = 64;
const BETWEEN_CALLS_MS = 50;
/** Enough keys for each node to be the primary of about a third. */
const KEYS = 60;
/** Number of calls to observe in each phase, after the client has detected the change. */
const CALLS = 500;
/** A generous timeout, because the test checks routing rather than latency. */
const TIMEOUT_MS = 30_000;

/** Alternates reads and writes until stopped, counting successes and failures per phase. */
class Load {
  readonly counts: Record<string, { done: number; failed: number }> = {};
  readonly #callers: Promise<void>[];
  #phase = '';
  #isStopping = false;

  constructor(client: Client) {
    this.begin('before');
    this.#callers = Array.from({ length: CALLERS }, (_, caller) => this.#run(client, caller));
  }

  begin(phase: string): void {
    this.#phase = phase;
    this.counts[phase] = { done: 0, failed: 0 };
  }

  async advance(): Promise<void> {
    const { done } = this.counts[this.#phase]!;
    await until(() => this.counts[this.#phase]!.done >= done + CALLS);
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    await Promise.all(this.#callers);
  }

  async #run(client: Client, caller: number): Promise<void> {
    for (let call = caller; !this.#isStopping; call += 1) {
      const key = `key-${call % KEYS}`;
      try {
        await (call % 2 === 0 ? client.put(key, call) : client.get(key));
        this.counts[this.#phase]!.done += 1;
        await sleep(BETWEEN_CALLS_MS);
      } catch (error) {
        if (!(error instanceof FulcrumError)) throw error;
        this.counts[this.#phase]!.failed += 1;
        await sleep(1);
      }
    }
  }
}

test.serial('no call fails when one node is partitioned from its peers or when the partition heals', async (t) => {
  const cluster = await sharedChaosCluster();
  const client = await clientOf(t, cluster, { timeoutMs: TIMEOUT_MS });
  const told: ClientEvent[] = [];
  client.onEvent((event) => told.push(event));
  const load = new Load(client);
  await load.advance();

  load.begin('cut');
  await cluster.partition('n1 | n2 n3');
  const isBypassed = (): boolean => told.some((one) => one.kind === 'failover' && one.why === 'minority');
  await until(isBypassed, 'the client fails over from n1');
  await load.advance();

  load.begin('healed');
  told.length = 0;
  await cluster.heal();
  await until(() => told.some(({ kind }) => kind === 'failback'), 'n1 is used again');
  await load.advance();
  await load.stop();
  t.log(JSON.stringify(load.counts));
  for (const [phase, { failed }] of Object.entries(load.counts)) t.is(failed, 0, phase);
});

function nodeOf(client: Client, node: string): NodeMetrics {
  return client.metrics().nodes.find((one) => one.node === node)!;
}

async function coordinatorOf(client: Client, key: string): Promise<string> {
  try {
    // Replicas do not forward writes at ONE, so the coordinator is the node that the client chose.
    return (await client.put(key, 'value', { level: 'ONE' })).receipt.coordinator;
  } catch (error) {
    if (error instanceof FulcrumError) return error.code;
    throw error;
  }
}

async function keyOf(client: Client, node: string): Promise<string> {
  for (let i = 0; i < 200; i += 1) if ((await coordinatorOf(client, `key-${i}`)) === node) return `key-${i}`;
  throw new Error(`none of 200 keys has ${node} as its primary`);
}

// A half-open connection delivers no data and no error, so the client must detect it by timeout.
test.serial('the client detects a connection that drops traffic in either direction, and reconnects', async (t) => {
  const cluster = await sharedChaosCluster();
  const client = await clientOf(t, cluster);
  const key = await keyOf(client, 'n2');
  for (const cut of ['n2 | clients', 'n2 > clients', 'clients > n2']) {
    await cluster.partition(cut);
    await until(() => !nodeOf(client, 'n2').connected, `${cut}: noticed`);
    t.not(await coordinatorOf(client, key), 'n2', `${cut}: calls fail over`);
    await until(() => !nodeOf(client, 'n2').silent, `${cut}: the connection is dropped`);
    await cluster.heal();
    // test/client/nodes/heartbeat.test.ts checks the recovery time in virtual time.
    await until(async () => (await coordinatorOf(client, key)) === 'n2', `${cut}: used again`);
  }
});
