import { setTimeout as sleep } from 'node:timers/promises';
import test, { type ExecutionContext } from 'ava';
import type { LocalCluster } from '../../../cluster/index.js';
import { connect, FulcrumError, type Client, type Level, type Page, type PageOptions } from '../../../src/index.js';
import { clientOf, sharedCluster } from '../shared-cluster.js';
import { until } from '../../until.js';
import { putAll, untilAnswered } from './client-helpers.js';

const inBytes = (a: string, b: string): number => Buffer.compare(Buffer.from(a), Buffer.from(b));
const ODD = ['\u{1f600}', '\ufffd', 'é', 'a', 'ab', '\u{10000}', 'a\u{1f600}', 'a\uffff', '\ud7ff', '\ue000', '\u0001'];
const BETWEEN_WRITES_MS = 10;
/** Keys that are never deleted, so every scan must return them. */
const KEPT = [...Array.from({ length: 1_500 }, (_, index) => `kept-${index}`), ...ODD].sort(inBytes);

async function start(t: ExecutionContext): Promise<{ cluster: LocalCluster; client: Client }> {
  const cluster = await sharedCluster();
  return { cluster, client: await clientOf(t, cluster, { timeoutMs: 30_000, attemptTimeoutMs: 10_000 }) };
}

const fill = (client: Client, keys: readonly string[], level?: Level): Promise<void> =>
  putAll(
    client,
    keys.map((key) => ({ key, value: key })),
    level,
  );

const filled = new WeakSet<LocalCluster>();

/** Like `start`, with the `KEPT` keys stored. */
async function startFilled(t: ExecutionContext): ReturnType<typeof start> {
  const { cluster, client } = await start(t);
  if (!filled.has(cluster)) await fill(client, KEPT);
  filled.add(cluster);
  return { cluster, client };
}

async function scanned(client: Client, options: Parameters<Client['scan']>[0] = {}): Promise<string[]> {
  const keys: string[] = [];
  for await (const { key, value } of client.scan({ timeoutMs: 30_000, ...options })) {
    if (value !== key) throw new Error(`${key} came with the value of ${String(value)}`);
    keys.push(key);
  }
  return keys;
}

/** Background load that puts and deletes temporary keys and rewrites the `KEPT` keys until stopped. */
class Traffic {
  writes = 0;
  #stopped = false;
  readonly #done: Promise<void>;

  constructor(private readonly client: Client) {
    this.#done = Promise.all([0, 1, 2, 3].map((lane) => this.#run(lane))).then(() => undefined);
  }

  async stop(): Promise<number> {
    this.#stopped = true;
    await this.#done;
    return this.writes;
  }

  async #run(lane: number): Promise<void> {
    for (let i = 0; !this.#stopped; i += 1) {
      const passing = `kept-${(i * 7 + lane) % 1_500}-passing`;
      const kept = KEPT[(i * 13 + lane) % KEPT.length]!;
      try {
        await (i % 2 === 0 ? this.client.put(passing, passing) : this.client.delete(passing));
        await this.client.put(kept, kept);
        this.writes += 2;
      } catch (error) {
        // Writes may fail when a node is killed. Their outcome does not affect the test.
        if (!(error instanceof FulcrumError)) throw error;
      }
      await sleep(BETWEEN_WRITES_MS);
    }
  }
}

function checkOnce(t: ExecutionContext, found: readonly string[], reverse = false): void {
  t.true(
    found.every(
      (key, index) => index === 0 || (reverse ? inBytes(key, found[index - 1]!) : inBytes(found[index - 1]!, key)) < 0,
    ),
    'keys are sorted and unique',
  );
  const seen = new Set(found);
  t.deepEqual(
    KEPT.filter((key) => !seen.has(key)),
    [],
    'missing',
  );
}

// This test must run first, because later tests add keys to the shared cluster.
test.serial('a QUORUM scan without a majority reports the missing nodes, and resumes when one restarts', async (t) => {
  const { cluster, client } = await start(t);
  await fill(client, KEPT.slice(0, 200));
  const first = await client.page({ limit: 20 });
  await Promise.all([cluster.kill('n1'), cluster.kill('n3')]);
  const error = await t.throwsAsync(client.page({ limit: 20, cursor: first.pagination.nextCursor }), {
    instanceOf: FulcrumError,
  });
  t.is(error.code, 'UNAVAILABLE', error.message);
  t.true(error.definite);
  t.deepEqual([...(error.missing ?? [])].sort(), ['n1', 'n3']);
  await cluster.restart('n3');
  const keys = first.items.map(({ key }) => key);
  for (let { nextCursor: cursor } = first.pagination; cursor !== undefined;) {
    const page: Page = await untilAnswered(() => client.page({ limit: 90, cursor }));
    keys.push(...page.items.map(({ key }) => key));
    cursor = page.pagination.nextCursor;
  }
  t.deepEqual(keys, KEPT.slice(0, 200));
});

test.serial('a scan cursor works on another client after two nodes restart and the third is killed', async (t) => {
  const { cluster, client } = await startFilled(t);
  const keys: string[] = [];
  let page: Page = await client.page({ limit: 300 });
  keys.push(...page.items.map(({ key }) => key));
  for (const id of ['n2', 'n3']) await cluster.restart(id);
  await cluster.kill('n1');
  for (let through = 0; page.pagination.nextCursor !== undefined; through += 1) {
    const other = await connect({ nodes: [cluster.addresses[1 + (through % 2)]!] });
    t.teardown(() => other.close());
    page = await other.page({ limit: 300, cursor: page.pagination.nextCursor, timeoutMs: 30_000 });
    keys.push(...page.items.map(({ key }) => key));
  }
  t.deepEqual(keys, KEPT);
});

test.serial('scans return each key once in byte order during concurrent writes and a node crash', async (t) => {
  const { cluster, client } = await startFilled(t);
  t.deepEqual(await scanned(client), KEPT);
  t.deepEqual(await scanned(client, { reverse: true }), [...KEPT].reverse());

  const traffic = new Traffic(await clientOf(t, cluster));
  await until(() => traffic.writes > 0);
  for (const reverse of [false, true]) checkOnce(t, await scanned(client, { reverse }), reverse);
  const found: string[] = [];
  for await (const { key } of client.scan({ timeoutMs: 30_000 })) {
    found.push(key);
    if (found.length === 700) await cluster.kill('n2');
  }
  checkOnce(t, found);
  checkOnce(t, await scanned(client, { reverse: true }), true);
  t.log(`${await traffic.stop()} writes meanwhile`);
});

test.serial('scans and page offsets skip deleted keys', async (t) => {
  const { client } = await start(t);
  const keys = Array.from({ length: 600 }, (_, index) => `d${String(index).padStart(4, '0')}`);
  await fill(client, keys);
  const gone = keys.filter((_, index) => index % 3 !== 0);
  await Promise.all(gone.map((key) => client.delete(key, { timeoutMs: 30_000 })));
  const left = keys.filter((_, index) => index % 3 === 0);
  t.deepEqual(await scanned(client, { prefix: 'd' }), left);
  const at = async (options: PageOptions): Promise<string[]> =>
    (await client.page({ prefix: 'd', ...options })).items.map(({ key }) => key);
  t.deepEqual(await at({ offset: 150, limit: 10 }), left.slice(150, 160));
  t.deepEqual(await at({ offset: 3, limit: 2, reverse: true }), [left.at(-4), left.at(-5)]);
  t.deepEqual(await at({ offset: 1_000 }), []);
});

test.serial('a queue behind many deleted keys returns its head, and a key that is written among them', async (t) => {
  const { client } = await start(t);
  // More deleted keys than the largest page holds.
  const keys = Array.from({ length: 1_200 }, (_, index) => `queue/${String(index).padStart(4, '0')}`);
  await fill(client, keys);
  await Promise.all(keys.slice(0, -3).map((key) => untilAnswered(() => client.delete(key, { timeoutMs: 30_000 }))));
  const head = async (): Promise<string | undefined> => (await scanned(client, { prefix: 'queue/', limit: 1 }))[0];
  for (const key of keys.slice(-3)) {
    t.is(await head(), key);
    await client.delete(key);
  }
  t.is(await head(), undefined);
  for (const key of [keys[1_100]!, `${keys[500]!}-new`, keys[0]!]) {
    await fill(client, [key]);
    t.is(await head(), key);
  }
});

test.serial('scans omit expired keys and report the expiry time of the others, also in a collection', async (t) => {
  const { client } = await start(t);
  await client.put('ttl/kept', 'ttl/kept');
  await client.put('ttl/later', 'ttl/later', { ttlMs: 3_600_000 });
  for (const key of ['ttl/a', 'ttl/last', 'ttl/z']) await client.put(key, key, { ttlMs: 50 });
  await client.put('ttl-marker', 0, { ttlMs: 50 });
  await until(async () => !(await client.get('ttl-marker')).found);
  t.deepEqual(await scanned(client, { prefix: 'ttl/' }), ['ttl/kept', 'ttl/later']);
  const { expiresAtMs } = await client.get('ttl/later');
  t.is(typeof expiresAtMs, 'number');
  const collection = client.collection('ttl/');
  const inScan: (number | undefined)[] = [];
  for await (const item of collection.scan()) inScan.push(item.expiresAtMs);
  t.deepEqual(inScan, [undefined, expiresAtMs]);
  t.like((await collection.page({ offset: 1 })).items, [{ key: 'later', expiresAtMs }]);
});

test.serial('values of 1 MiB are scanned whole, one per page', async (t) => {
  const { client } = await start(t);
  const entries = [0, 1, 2].map((at) => ({ key: `large/${at}`, value: Buffer.alloc(1024 * 1024, at) }));
  await putAll(client, entries);
  const found: boolean[] = [];
  for await (const { value } of client.scan<Buffer>({ prefix: 'large/', timeoutMs: 30_000 }))
    found.push(entries[found.length]!.value.equals(value));
  t.deepEqual(found, [true, true, true]);
  const { items, pagination } = await client.page({ prefix: 'large/', timeoutMs: 30_000 });
  t.deepEqual([items.length, pagination.hasMore], [1, true]);
});

// This test must run last, because it changes the policy.
test.serial('PA/EL: a scan at ONE works with only one of three nodes running', async (t) => {
  const { cluster, client } = await start(t);
  await untilAnswered(async () => (await cluster.admin()).changePolicy('PA/EL'));
  const keys = KEPT.slice(0, 100).map((key) => `alone/${key}`);
  await fill(client, keys, 'ALL');
  await Promise.all([cluster.kill('n1'), cluster.kill('n3')]);
  t.deepEqual(await untilAnswered(() => scanned(client, { prefix: 'alone/', level: 'ONE' })), keys);
});
