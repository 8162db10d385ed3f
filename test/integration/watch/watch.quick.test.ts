/** Watching keys of a real cluster, through the SDK. */
import test from 'ava';
import { connect, type Client, type WatchedChange, type Watcher, type WatchOptions } from '../../../src/index.js';
import { RunningCli } from '../cli/run-cli.js';
import { sharedCluster } from '../shared-cluster.js';
import { untilAnswered } from '../calls/client-helpers.js';

type Told = readonly [key: string, value: unknown];

/** Returns the next `count` changes, or fewer if the watch ends. */
async function take(watch: Watcher, count: number): Promise<WatchedChange[]> {
  const taken: WatchedChange[] = [];
  while (taken.length < count) {
    const { value, done } = await watch.next();
    if (done === true) break;
    taken.push(value);
  }
  return taken;
}

const told = (changes: readonly WatchedChange[]): Told[] => changes.map(({ key, value }) => [key, value]);

async function client(t: { teardown: (run: () => Promise<void>) => void }): Promise<Client> {
  const cluster = await sharedCluster();
  const connected = await connect({ cluster: cluster.file, timeoutMs: 30_000 });
  t.teardown(() => connected.close());
  return connected;
}

test.serial('a watch reports each put, delete and expiry under its prefix only', async (t) => {
  const db = await client(t);
  const watch = db.watch({ prefix: 'watch/a/' });
  await watch.begun;
  await db.put('watch/b/1', 'elsewhere');
  const { version } = await db.put('watch/a/1', { name: 'Ada' });
  const [first] = await take(watch, 1);
  t.like(first, { key: 'watch/a/1', value: { name: 'Ada' }, version, deleted: false, snapshot: false });
  t.is(first!.receipt.guarantee, 'linearizable');
  await db.delete('watch/a/1');
  t.like((await take(watch, 1))[0], { key: 'watch/a/1', value: undefined, deleted: true });
  await db.put('watch/a/2', 'long', { ttlMs: 3_600_000 });
  t.deepEqual(told(await take(watch, 1)), [['watch/a/2', 'long']]);
  await db.put('watch/a/2', 'short', { ttlMs: 1_000 });
  // On a slow machine the value expires before the watch reads it.
  let next = told(await take(watch, 1));
  if (next[0]![1] === 'short') next = told(await take(watch, 1));
  t.deepEqual(next, [['watch/a/2', undefined]]);
  t.deepEqual(await watch.return(), { value: undefined, done: true });
  t.deepEqual(await watch.next(), { value: undefined, done: true });
});

test.serial('a watch resumes from a cursor on another client', async (t) => {
  const db = await client(t);
  const watch = db.watch({ prefix: 'cursor/' });
  await watch.begun;
  await db.put('cursor/1', 1);
  const [first] = await take(watch, 1);
  await watch.return();
  await db.put('cursor/2', 2);
  await db.delete('cursor/1');
  const other = await client(t);
  const later = other.watch({ prefix: 'cursor/', cursor: first!.cursor });
  const changes = await take(later, 2);
  t.deepEqual(told(changes).sort(), [
    ['cursor/1', undefined],
    ['cursor/2', 2],
  ]);
  t.true(changes.every(({ snapshot }) => !snapshot));
  t.throws(() => other.watch({ prefix: 'cursor', cursor: first!.cursor }), { message: /made with another range/ });
  t.throws(() => other.watch({ cursor: 'mine' }), { message: /watch cursor is invalid/ });
});

test.serial('a snapshot watch delivers existing values and concurrent changes', async (t) => {
  const db = await client(t);
  const keys = Array.from({ length: 250 }, (_, index) => `snapshot/${index}`);
  await db.putMany(keys.map((key) => ({ key, value: 'old' })));
  // Delete at ALL, or a lagging replica could report the delete after the watch starts.
  await untilAnswered(() => db.delete('snapshot/7', { level: 'ALL' }));
  const watch = db.watch({ prefix: 'snapshot/', snapshot: true });
  const mirror = new Map<string, unknown>();
  const first = await take(watch, 10);
  await db.put('snapshot/new', 'new');
  for (const { key, value } of first) mirror.set(key, value);
  while (!mirror.has('snapshot/new') || mirror.size < 250) {
    const [change] = await take(watch, 1);
    mirror.set(change!.key, change!.value);
  }
  t.is(mirror.size, 250);
  t.false(mirror.has('snapshot/7'));
});

test.serial('caughtUp resolves after the backlog is delivered, from a snapshot or a cursor', async (t) => {
  const db = await client(t);
  await db.putMany(
    [1, 2, 3].map((n) => ({ key: `caught/${n}`, value: n })),
    { ttlMs: 3_600_000 },
  );
  const toTheEnd = async (options: WatchOptions): Promise<WatchedChange[]> => {
    const watch = db.watch({ prefix: 'caught/', ...options });
    void watch.caughtUp.then(() => watch.return());
    const changes: WatchedChange[] = [];
    for await (const change of watch) changes.push(change);
    return changes;
  };
  const all = await toTheEnd({ snapshot: true });
  t.deepEqual(told(all).sort(), [
    ['caught/1', 1],
    ['caught/2', 2],
    ['caught/3', 3],
  ]);
  t.true(all.every(({ expiresAtMs }) => expiresAtMs !== undefined && expiresAtMs > Date.now()));
  const { cursor } = all.at(-1)!;
  await toTheEnd({ cursor });
  await db.delete('caught/2');
  // The watch may repeat the other keys in any order, because the slowest replica records puts after they are
  // acknowledged.
  const ofTheKey = told(await toTheEnd({ cursor })).filter(([key]) => key === 'caught/2');
  t.deepEqual(ofTheKey, [['caught/2', undefined]]);

  const cluster = await sharedCluster();
  await cluster.kill('n3');
  t.is((await toTheEnd({ snapshot: true })).length, 2, 'with a node down');
  await cluster.restart('n3');
});

test.serial('an abort signal or closing the client ends a waiting watch', async (t) => {
  const db = await client(t);
  const end = new AbortController();
  const watches = [db.watch({ signal: end.signal }), db.watch()];
  const waiting = watches.map((watch) => watch.next());
  end.abort();
  t.true((await waiting[0]!).done);
  await db.close();
  t.true((await waiting[1]!).done);
});

test.serial('behind a balancer a watch finds the nodes, with or without discovery', async (t) => {
  const cluster = await sharedCluster();
  const balance = new RunningCli('.', ['balance', '--port', '0', '--cluster', cluster.file, '--json']);
  t.teardown(() => void balance.child.kill('SIGKILL'));
  await balance.waitForOutput(/"listening"/);
  const { address } = JSON.parse(balance.out.split('\n', 1)[0]!) as { address: string };
  await using db = await connect({ nodes: [address] });
  const watch = db.watch({ prefix: 'balanced/' });
  await watch.begun;
  await db.put('balanced/1', 1);
  t.like(await watch.next(), { value: { key: 'balanced/1', value: 1 } });
  await using alone = await connect({ nodes: [address], discover: false });
  const balanced = alone.watch({ prefix: 'balanced/2' });
  await balanced.begun;
  await db.put('balanced/2', 2);
  t.like(await balanced.next(), { value: { key: 'balanced/2', value: 2 } });
});
