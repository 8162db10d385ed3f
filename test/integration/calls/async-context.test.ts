/** One client serves many requests of an application, and no callback sees another request's context. */
import { AsyncLocalStorage } from 'node:async_hooks';
import test, { type ExecutionContext } from 'ava';
import type { CallHook, Client, ClientOptions } from '../../../src/index.js';
import { until } from '../../until.js';
import { clientOf, sharedCluster } from '../shared-cluster.js';

const request = new AsyncLocalStorage<string>();
const REQUESTS = ['a', 'b', 'c'];

interface Seen {
  readonly key: string;
  readonly atStart: string | undefined;
  readonly atEnd: string | undefined;
}

async function observed(t: ExecutionContext, options: ClientOptions = {}): Promise<{ db: Client; seen: Seen[] }> {
  const seen: Seen[] = [];
  const onCall: CallHook = ({ key }) => {
    const atStart = request.getStore();
    return () => void seen.push({ key, atStart, atEnd: request.getStore() });
  };
  const cluster = await sharedCluster({ nodes: 1, replicas: 1 });
  return { db: await request.run('connect', () => clientOf(t, cluster, { ...options, onCall })), seen };
}

/** Each request uses keys that start with its name. */
function inForeignContext(seen: readonly Seen[]): Seen[] {
  return seen.filter(({ key, atStart, atEnd }) => atStart !== key[0] || atEnd !== key[0]);
}

test.serial("both functions of onCall run in the caller's context, for every entry of a batch", async (t) => {
  const { db, seen } = await observed(t, { nearCache: {} });
  const work = async (name: string): Promise<void> => {
    const keys = Array.from({ length: 300 }, (_, index) => `${name}/${index}`);
    await db.getMany(keys);
    await db.put(name, 1);
    await db.create(name, 2).catch(() => undefined);
    await db.increment(name);
    await db.update<number>(name, (count) => count! + 1);
    await db.nearCache!.get(name, { maxAgeMs: 0 });
    await db.session().get(name);
  };
  await Promise.all(REQUESTS.map((name) => request.run(name, () => work(name))));
  t.true(seen.length > 900);
  t.deepEqual(inForeignContext(seen).slice(0, 3), []);
});

test.serial("a call that another request aborts ends in its caller's context", async (t) => {
  const { db, seen } = await observed(t);
  const abort = new AbortController();
  const calls = REQUESTS.map((name) => request.run(name, () => db.get(name, { signal: abort.signal })));
  request.run('abort', () => abort.abort());
  await Promise.allSettled(calls);
  t.is(seen.length, REQUESTS.length);
  t.deepEqual(inForeignContext(seen), []);
});

test.serial("event listeners run in no request's context", async (t) => {
  const { db } = await observed(t, { throttle: { ratePerSecond: 20, burst: 1 } });
  const contexts: unknown[] = [];
  db.onEvent(() => contexts.push(request.getStore()));
  await Promise.all(REQUESTS.map((name) => request.run(name, () => db.get(name))));
  await until(() => contexts.length > 0);
  t.deepEqual([...new Set(contexts)], [undefined]);
});

test.serial("the read that watches share runs in no request's context", async (t) => {
  const { db, seen } = await observed(t);
  const watches = REQUESTS.map((name) => request.run(name, () => db.watch({ key: 'watched' })));
  const changes = watches.map((watch, index) => request.run(REQUESTS[index]!, () => watch.next()));
  await Promise.all(watches.map(({ begun }) => begun));
  await db.put('watched', 1);
  await Promise.all(changes);
  t.true(seen.length > 1);
  t.deepEqual([...new Set(seen.flatMap(({ atStart, atEnd }) => [atStart, atEnd]))], [undefined]);
});
