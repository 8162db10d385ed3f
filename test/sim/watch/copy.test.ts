import test from 'ava';
import { CopyDestination } from '../../../src/bin/copying/copy-destination.js';
import { StoreCopy } from '../../../src/bin/copying/store-copy.js';
import type { Client } from '../../../src/client/client.js';
import { permanentRefusal } from '../../../src/core/errors.js';
import { fc } from '../../property-testing.js';
import { WatchedCluster } from './watched-cluster.js';

const KEYS = Array.from({ length: 400 }, (_, i) => `k${1_000 + i}`);
const LOCK = 'lock';

/** A destination in memory, whose values are their own versions. `beforeWrite` injects faults. */
function destinationOf(stored: Map<string, unknown>, from: Client, beforeWrite?: (key: string) => unknown): Client {
  const versionOf = (key: string): string => (stored.has(key) ? JSON.stringify(stored.get(key)) : 'absent');
  const write = async (key: string, value: unknown, { expect }: { expect?: string }): Promise<object> => {
    await beforeWrite?.(key);
    if (expect !== undefined && expect !== versionOf(key)) throw permanentRefusal('CONDITION_FAILED', 'changed');
    if (value === undefined) stored.delete(key);
    else stored.set(key, value);
    return {};
  };
  return {
    get: (key: string) =>
      Promise.resolve({ key, found: stored.has(key), value: stored.get(key), version: versionOf(key) }),
    put: write,
    compareAndSet: write,
    delete: (key: string, options: object) => write(key, undefined, options),
    async *scanKeys() {
      yield* await Promise.resolve(stored.keys());
    },
    clusterTimeMs: () => from.clusterTimeMs(),
  } as unknown as Client;
}

async function setUp(keys = KEYS, seed = 1) {
  const cluster = new WatchedCluster(seed);
  const from = await cluster.connect();
  await cluster.settle(Promise.all(keys.map((key) => from.put(key, 1))));
  const copied = new Map<string, unknown>();
  let saved: string | undefined;
  const checkpoint = {
    file: 'checkpoint',
    read: () => Promise.resolve(saved),
    write: (cursor: string) => Promise.resolve(void (saved = cursor)),
  };
  /** Creates one run of the command. All runs share a checkpoint. */
  const copy = (beforeWrite?: (key: string) => unknown): StoreCopy => {
    const to = new CopyDestination(destinationOf(copied, from, beforeWrite));
    return new StoreCopy({ from, to, checkpoint, onProgress: () => undefined });
  };
  return { cluster, from, copied, checkpoint, copy };
}

test('copying keys survives a three-minute outage of the source cluster', async (t) => {
  // More keys than the two pages that a snapshot has read when it delivers its first key.
  const keys = Array.from({ length: 1_200 }, (_, i) => `k${1_000 + i}`);
  const { cluster, copied, copy } = await setUp(keys);
  const running = copy((key) => key === keys[0] && cluster.partitionAll()).run();
  await cluster.pass(180_000);
  t.true(copied.size < keys.length);
  cluster.heal();
  await cluster.settle(running);
  t.is(copied.size, keys.length);
});

test('a resumed copy includes the key whose write failed, and writes no key twice', async (t) => {
  const { cluster, copied, copy } = await setUp();
  const failSlowly = (): Promise<void> =>
    new Promise((_, reject) => void cluster.sim.scheduler.after(5_000, undefined, () => reject(new Error('full'))));
  await t.throwsAsync(cluster.settle(copy((key) => key === KEYS[0] && failSlowly()).run()), { message: 'full' });
  await cluster.settle(copy((key) => t.false(copied.has(key))).run());
  t.is(copied.size, KEYS.length);
});

test('a copy whose source client is closed does not report success', async (t) => {
  const { cluster, from, copy } = await setUp();
  await t.throwsAsync(cluster.settle(copy(() => from.close()).run()), { code: 'UNAVAILABLE' });
});

test('a copy that is interrupted before it has caught up does not report success', async (t) => {
  const { cluster, copy } = await setUp();
  const interrupt = new AbortController();
  await t.throwsAsync(cluster.settle(copy(() => interrupt.abort()).run(interrupt.signal)), { code: 'ABORTED' });
});

test('a run that succeeds leaves the same data in both stores, whatever happened before it', async (t) => {
  const keys = KEYS.slice(0, 6);
  const key = fc.constantFrom(...keys);
  const changes = fc.array(fc.tuple(key, fc.option(fc.nat(3), { freq: 2 })), { maxLength: 4 });
  const run = fc.record({
    changes,
    lostInDestination: fc.subarray(keys),
    alteredInDestination: fc.subarray(keys, { maxLength: 2 }),
    failingKey: fc.option(key, { freq: 2 }),
    changesWhileFollowing: fc.option(changes, { freq: 2 }),
  });
  await fc.assert(
    fc.property(fc.nat(), fc.array(run, { minLength: 2, maxLength: 4 }), async (seed, runs) => {
      const { cluster, from, copied, copy } = await setUp(keys, seed);
      const source = new Map<string, unknown>(keys.map((one) => [one, 1]));
      const change = async (list: readonly (readonly [string, number | null])[]): Promise<void> => {
        for (const [one, value] of list) {
          await (value === null ? from.delete(one) : from.put(one, value));
          if (value === null) source.delete(one);
          else source.set(one, value);
        }
      };
      const perform = async (step: (typeof runs)[number]): Promise<void> => {
        for (const one of step.alteredInDestination) if (copied.has(one)) copied.set(one, 'altered');
        for (const one of step.lostInDestination) copied.delete(one);
        await change(step.changes);
        const work = copy((one) => one === step.failingKey && Promise.reject(new Error('full')));
        await work.run();
        if (step.changesWhileFollowing === null) return;
        const stop = new AbortController();
        // Ctrl-C comes as soon as the last write is acknowledged.
        const writers = change(step.changesWhileFollowing).then(() => stop.abort());
        await work.follow(stop.signal, new AbortController().signal).finally(() => writers);
      };
      for (const step of runs) {
        const failure = await cluster.settle(perform(step)).catch((error: unknown) => error as Error);
        if (failure === undefined) t.deepEqual(Object.fromEntries(copied), Object.fromEntries(source));
        else t.is(failure.message, 'full');
      }
    }),
    { numRuns: 12 },
  );
});

test('an unusable checkpoint stops a copy, unless the destination is empty', async (t) => {
  const { cluster, copied, checkpoint, copy } = await setUp(['a']);
  await checkpoint.write('damaged');
  copied.set('deleted since', 1);
  await t.throwsAsync(cluster.settle(copy().run()), { code: 'INVALID_ARGUMENT', message: /remove that file/ });
  copied.clear();
  await cluster.settle(copy().run());
  t.deepEqual([...copied], [['a', 1]]);
});

test('a lock that is held in the destination is neither overwritten, freed nor deleted', async (t) => {
  const { cluster, from, copied, copy } = await setUp([]);
  const held = { holder: 'there', token: 7, ttlMs: 60_000, expiresAtMs: from.clusterTimeMs() + 60_000 };
  const released = { holder: null, token: 3, ttlMs: 60_000 };
  copied.set(LOCK, held);
  for (const value of ['data', { ...held, holder: 'here' }, released, undefined]) {
    await cluster.settle(value === undefined ? from.delete(LOCK) : from.put(LOCK, value));
    const work = copy();
    await cluster.settle(work.run());
    t.deepEqual([copied.get(LOCK), [...work.lockedKeys]], [held, value === undefined ? [] : [LOCK]]);
  }

  await cluster.settle(from.put(LOCK, released));
  copied.clear();
  await cluster.settle(copy(() => copied.set(LOCK, held)).run());
  t.is(copied.get(LOCK), held, 'acquired between the read and the write');
  copied.set(LOCK, { ...held, expiresAtMs: from.clusterTimeMs() - 60_000 });
  await cluster.settle(copy().run());
  t.deepEqual(copied.get(LOCK), released, 'expired');
});

test("a lock that is held in the source follows the source's holders", async (t) => {
  const { cluster, from, copied, copy } = await setUp([]);
  const first = await cluster.settle(from.lock(LOCK));
  const work = copy();
  await cluster.settle(work.run());
  await cluster.settle(first.release());
  const second = await cluster.settle(from.lock(LOCK));
  await cluster.settle(work.follow(AbortSignal.abort(), new AbortController().signal));
  t.like(copied.get(LOCK), { token: second.token });
  await cluster.settle(second.release());
  await cluster.settle(copy().run());
  t.like(copied.get(LOCK), { holder: null, token: second.token });
});
