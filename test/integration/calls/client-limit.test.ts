import test from 'ava';
import { startCluster, type LocalCluster } from '../../../cluster/index.js';
import { connect, FulcrumError, type Client } from '../../../src/index.js';
import { clientOf, sharedCluster } from '../shared-cluster.js';
import { putAll } from './client-helpers.js';
import { codeOf, UnaryClient } from './unary-client.js';

const LIMIT = { ratePerSecond: 50, burst: 20 };
/** A repeated attempt would take another token. */
const ONE_ATTEMPT = { attemptTimeoutMs: 30_000, timeoutMs: 30_000 };

test.serial('the SDK respects the rate limit of a node', async (t) => {
  const cluster = await startCluster({ nodes: 1, clientLimit: LIMIT });
  t.teardown(() => cluster.stop());
  const nodes = cluster.addresses;

  const patient = await connect({ nodes, name: 'patient', retryBudget: false, timeoutMs: 20_000 });
  t.teardown(() => patient.close());
  const startedMs = performance.now();
  let served = 0;
  // Ten sequential callers share the limit: a burst of 20, then 50 calls per second.
  const callers = Array.from({ length: 10 }, async () => {
    for (let i = 0; i < 10; i += 1) {
      await patient.put('k', i);
      served += 1;
    }
  });
  await Promise.all(
    callers.map((caller) => caller.catch((error: unknown) => t.is((error as FulcrumError).code, 'THROTTLED'))),
  );
  const seconds = (performance.now() - startedMs) / 1_000;
  t.true(served >= 20);
  t.true(served <= 20 + seconds * 50, `${served} in ${seconds} s`);
});

/** Starts a node whose clients each get three calls, because the bucket does not refill during a test. */
const threeCallsEach = (): Promise<LocalCluster> =>
  sharedCluster({ nodes: 1, clientLimit: { ratePerSecond: 0.001, burst: 3 } });

test.serial('a node rate-limits each SDK client separately, and does not store a throttled write', async (t) => {
  const cluster = await threeCallsEach();
  const named = (name: string): Promise<Client> => clientOf(t, cluster, { name, hedge: false, ...ONE_ATTEMPT });
  const writer = await named('writer');
  const keys = ['a', 'b', 'c', 'd', 'e'];
  const results = await Promise.allSettled(keys.map((key) => writer.put(key, 1)));
  const refused = keys.filter((_, index) => results[index]!.status === 'rejected');
  t.is(refused.length, 2);
  for (const result of results) {
    if (result.status === 'fulfilled') continue;
    t.like(result.reason, { code: 'THROTTLED', definite: true });
    t.true((result.reason as FulcrumError).retryAfterMs! > 0);
  }
  const reader = await named('reader');
  for (const key of refused) t.false((await reader.get(key)).found);
});

test.serial('unary gRPC clients are rate-limited by the name in their metadata', async (t) => {
  const cluster = await threeCallsEach();
  const outcome = async (client: UnaryClient): Promise<string | undefined> => client.get('k').then(() => 'ok', codeOf);
  const [one, two] = ['one', 'two'].map((name) => new UnaryClient(cluster.addresses[0]!, name));
  t.teardown(() => [one, two].forEach((client) => client!.close()));
  const answers = await Promise.all(Array.from({ length: 5 }, () => outcome(one!)));
  t.deepEqual(answers.toSorted(), ['THROTTLED', 'THROTTLED', 'ok', 'ok', 'ok']);
  t.is(await outcome(two!), 'ok');
});

test.serial('startCluster rejects an invalid rate limit', async (t) => {
  const error = await t.throwsAsync(startCluster({ clientLimit: { ratePerSecond: 0 } }), { instanceOf: FulcrumError });
  t.is(error.code, 'INVALID_ARGUMENT');
  t.regex(error.message, /ratePerSecond/);
});

test.serial(
  "a scan pays for each item under the node's limit and the SDK's throttle, also with a small burst",
  async (t) => {
    const limit = { ratePerSecond: 200, burst: 5 };
    const cluster = await startCluster({ nodes: 1, clientLimit: limit });
    t.teardown(() => cluster.stop());
    const keys = Array.from({ length: 150 }, (_, index) => `k${String(index).padStart(3, '0')}`);
    const writer = await cluster.connect({ name: 'writer', throttle: { ratePerSecond: 150, burst: 1 } });
    await putAll(
      writer,
      keys.map((key) => ({ key, value: 1 })),
    );
    for (const throttle of [undefined, limit]) {
      const reader = await cluster.connect({ name: 'reader', throttle, timeoutMs: 30_000 });
      const startedMs = performance.now();
      const found: string[] = [];
      for await (const { key } of reader.scan()) found.push(key);
      const seconds = (performance.now() - startedMs) / 1_000;
      t.deepEqual(found, keys);
      // The last page may leave the bucket in debt.
      t.true(keys.length <= 2 * limit.burst + seconds * limit.ratePerSecond, `${seconds} s`);
    }
  },
);

test.serial('concurrent pages cannot overdraw the limit', async (t) => {
  const cluster = await startCluster({ nodes: 1, clientLimit: { ratePerSecond: 40, burst: 20 } });
  t.teardown(() => cluster.stop());
  await putAll(
    await cluster.connect({ name: 'writer' }),
    Array.from({ length: 15 }, (_, at) => ({ key: `k${at}`, value: 1 })),
  );
  const grpc = new UnaryClient(cluster.addresses[0]!, 'reader');
  t.teardown(() => grpc.close());
  const startedMs = performance.now();
  const pages = await Promise.allSettled(Array.from({ length: 20 }, () => grpc.call<{ items: unknown[] }>('Scan', {})));
  const seconds = (performance.now() - startedMs) / 1_000;
  const items = pages.flatMap((page) => (page.status === 'fulfilled' ? page.value.items : [])).length;
  t.true(items >= 20 && items <= 30 + seconds * 40, `${items} items in ${seconds} s`);
  for (const page of pages) if (page.status === 'rejected') t.is(codeOf(page.reason), 'THROTTLED');
});
