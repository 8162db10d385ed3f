/** HAProxy between clients and nodes, balancing per connection (L4) and per call (L7). */
import test, { type ExecutionContext } from 'ava';
import type { LocalCluster } from '../../../cluster/index.js';
import { connect } from '../../../src/index.js';
import { untilAnswered } from '../calls/client-helpers.js';
import { checkAwkwardKeys } from '../connections/awkward-keys.js';
import { HAS_HAPROXY, startHaproxy, type Balancing } from './haproxy.js';
import { UnaryClient } from '../calls/unary-client.js';
import { sharedCluster } from '../shared-cluster.js';
import { until } from '../../until.js';

const withHaproxy = HAS_HAPROXY ? test.serial : test.serial.skip;

async function balanced(t: ExecutionContext, mode: Balancing): Promise<{ cluster: LocalCluster; address: string }> {
  const cluster = await sharedCluster();
  const haproxy = await startHaproxy(mode, cluster);
  t.teardown(() => haproxy.stop());
  return { cluster, address: haproxy.address };
}

/** Retries an idempotent call until it succeeds. */
function untilDone<T extends object>(call: () => Promise<T>): Promise<T> {
  return until(() => call().catch(() => undefined), call.toString());
}

for (const mode of ['tcp', 'http'] as const) {
  const level = mode === 'tcp' ? 'L4 (TCP)' : 'L7 (HTTP/2)';

  withHaproxy(`an SDK client works through HAProxy at ${level}, also when its node dies`, async (t) => {
    const { cluster, address } = await balanced(t, mode);
    const client = await untilDone(() => connect({ nodes: [address], discover: false, timeoutMs: 30_000 }));
    t.teardown(() => client.close());
    const keys = Array.from({ length: 100 }, (_, index) => `balanced-${index}`);
    await Promise.all(keys.map((key) => client.put(key, key)));
    const large = new Uint8Array(300_000).fill(7);
    await client.put('large', large);

    const connected = client.cluster.nodes.filter((node) => node.connected).map(({ id }) => id);
    t.is(connected.length, 1, 'the client connects only through the balancer');
    await cluster.kill(connected[0]!);
    await untilAnswered(() => client.put('after', 'the death of its node'));
    const entries = await untilAnswered(async () => {
      const read = await client.getMany<string>(keys, { allSettled: true });
      for (const { error } of read) if (error !== undefined) throw error;
      return read;
    });
    t.deepEqual(
      entries.map(({ result }) => result?.value),
      keys,
    );
    const { value } = await untilAnswered(() => client.get<Uint8Array>('large'));
    t.is(value?.length, large.length);
    const now = client.cluster.nodes.filter((node) => node.connected).map(({ id }) => id);
    t.notDeepEqual(now, connected);
  });

  withHaproxy(`a plain gRPC client works through HAProxy at ${level}, also when a node dies`, async (t) => {
    const { cluster, address } = await balanced(t, mode);
    const client = new UnaryClient(address);
    t.teardown(() => client.close());
    await untilDone(() => client.put('k', 'v'));
    const coordinators = new Set<string>();
    const call = async (): Promise<number> =>
      coordinators.add((await untilDone(() => client.get('k'))).receipt.coordinator).size;
    for (let i = 0; i < 30; i += 1) await call();
    if (mode === 'tcp') t.is(coordinators.size, 1, 'one connection leads to one node');
    // On a busy machine HAProxy skips a node that has missed its health checks.
    else await until(async () => (await call()) === 3, 'the calls of one connection reach every node');
    await checkAwkwardKeys(t, address);
    await cluster.kill([...coordinators][0]!);
    const { value } = await untilDone(() => client.get('k'));
    t.is(value.toString(), 'v');
  });
}
