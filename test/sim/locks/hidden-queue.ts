/** Checks that the SDK hides a lock's queue, but not application data under a key with the same suffix. */
import type { ExecutionContext } from 'ava';
import type { Client } from '../../../src/index.js';

const QUEUE = 'a#lock-queue';
const OWN = 'b#lock-queue';
export const VISIBLE = ['a', OWN, 'c'];

async function all<T>(items: AsyncIterable<T>): Promise<T[]> {
  const list = [];
  for await (const item of items) list.push(item);
  return list;
}

const keysOf = (items: readonly { readonly key: string }[]): string[] => items.map(({ key }) => key);

async function checkListings(t: ExecutionContext, db: Client): Promise<void> {
  t.deepEqual(keysOf(await all(db.scan())), VISIBLE);
  t.deepEqual(keysOf(await all(db.scan({ reverse: true, limit: 3 }))), VISIBLE.toReversed());
  t.deepEqual((await all(db.listKeys({ pageSize: 1 }))).flat(), VISIBLE);
  t.deepEqual(await all(db.scanKeys()), VISIBLE);
  t.deepEqual((await db.pageKeys({ limit: 2 })).keys, VISIBLE.slice(0, 2));
  t.is(await db.count(), VISIBLE.length);
  for (const offset of [0, 1, 2, 3]) {
    t.deepEqual(keysOf((await db.page({ offset, limit: 2 })).items), VISIBLE.slice(offset, offset + 2));
  }
  const watch = db.watch({ snapshot: true });
  const snapshot = all(watch);
  await watch.caughtUp;
  await watch.return();
  t.deepEqual(keysOf(await snapshot), VISIBLE);
}

/** Needs an empty cluster. `whileContended` runs while the queue exists. */
export async function checkHiddenQueue(
  t: ExecutionContext,
  db: Client,
  whileContended?: () => Promise<void>,
): Promise<void> {
  await db.put(OWN, { waiters: ['Ada'], inferred: null });
  await db.put('c', 1);
  const followed = new Set<string>();
  await new Promise<void>((missed) => {
    db.subscribeToKeys({ missed, changed: (changes) => changes.forEach(({ key }) => followed.add(key)) });
  });
  await using live = db.watch();
  await live.begun;
  const { cursor } = live;
  const untilOwnKey = async (watch: typeof live): Promise<void> => {
    for await (const { key, deleted } of watch) {
      t.not(key, QUEUE);
      if (key === OWN && deleted) return;
    }
  };
  const watching = untilOwnKey(live);

  const lease = await db.lock('a', { ttlMs: 600_000 });
  const waiting = db.lock('a');
  for (let found = false; !found;) ({ found } = await db.get(QUEUE));
  await checkListings(t, db);
  await whileContended?.();
  await lease.release();
  await (await waiting).release();

  await db.delete(OWN);
  await watching;
  await untilOwnKey(db.watch({ cursor }));
  while (!followed.has(OWN)) await db.get(OWN);
  t.false(followed.has(QUEUE));
}
