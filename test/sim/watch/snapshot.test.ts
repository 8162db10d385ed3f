/** A watch's snapshot, which is read in pages of values under PC, and key by key under PA. */
import test from 'ava';
import type { Client } from '../../../src/client/client.js';
import type { WatchedChange } from '../../../src/client/watch/watch-options.js';
import { WatchedCluster } from './watched-cluster.js';

const KEYS = Array.from({ length: 250 }, (_, index) => `key/${1_000 + index}`);

async function filled(world: WatchedCluster): Promise<Client> {
  const db = await world.connect();
  await world.settle(Promise.all(KEYS.map((key) => db.put(key, 0, { level: 'QUORUM' }))));
  return db;
}

test('a snapshot needs no read of a single key, and each of its cursors resumes after its key', async (t) => {
  const world = new WatchedCluster(1);
  const db = await filled(world);
  let reads = 0;
  world.losesReply = ({ kind }) => {
    if (kind === 'value') reads += 1;
    return false;
  };
  const changes = await world.settle(take(db.watch({ snapshot: true }), KEYS.length));
  t.deepEqual(
    changes.map(({ key }) => key),
    KEYS,
  );
  t.is(reads, 0);
  for (const at of [0, 99, 100, 248]) {
    const { cursor } = structuredClone(changes[at]!);
    t.like(await world.settle(take(db.watch({ cursor }), 1)), [{ key: KEYS[at + 1] }]);
  }
});

for (const [seed, policy] of (['PC/EC', 'PC/EL', 'PA/EC'] as const).entries())
  test(`a snapshot under ${policy} ends in the latest state despite writes, and no key goes back`, async (t) => {
    const world = new WatchedCluster(seed, policy);
    const [writer, reader] = [await filled(world), await world.connect()];
    const [stored, seen] = [new Map(KEYS.map((key) => [key, 0])), new Map<string, number>()];
    const highest = new Map<string, number>();
    const watch = reader.watch<number>({ snapshot: true });
    const consuming = (async (): Promise<void> => {
      for await (const { key, value, deleted } of watch) {
        if (deleted) seen.delete(key);
        else {
          t.true(value >= (highest.get(key) ?? 0));
          for (const map of [seen, highest]) map.set(key, value);
        }
        if (world.random.chance(0.05)) await reader.get('other');
      }
    })();
    for (let round = 1; round <= 20; round += 1) {
      const writes = world.random
        .shuffle(KEYS)
        .slice(0, 10)
        .map((key) => {
          if (world.random.chance(0.3) && stored.delete(key)) return writer.delete(key, { level: 'QUORUM' });
          stored.set(key, round);
          return writer.put(key, round, { level: 'QUORUM' });
        });
      await world.settle(Promise.all(writes));
    }
    await world.settle(watch.caughtUp);
    await world.pass(1_000);
    await world.settle(Promise.all([watch.return(), consuming]));
    t.deepEqual([...seen].sort(), [...stored].sort());
  });

async function take(watch: AsyncIterable<WatchedChange>, count: number): Promise<WatchedChange[]> {
  const changes: WatchedChange[] = [];
  for await (const change of watch) if (changes.push(change) === count) break;
  return changes;
}
