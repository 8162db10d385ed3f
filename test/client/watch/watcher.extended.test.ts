/** Tests watches against a scripted cluster with injected read failures. */
import { getEventListeners } from 'node:events';
import test from 'ava';
import { NO_BALLOT } from '../../../src/core/register/ballot.js';
import { keyAfter } from '../../../src/core/scan/key-range.js';
import type { Reply, Request } from '../../../src/core/requests/request.js';
import type { ChangeListener, ChangeTransport } from '../../../src/ports/changes.js';
import type { Watcher } from '../../../src/client/watch/watcher.js';
import { WATCHES_MAX } from '../../../src/client/watch/watches.js';
import { HALF, opening, settled, createFixture, type Connected } from '../client-fixture.js';
import { errorReply, valueReply } from '../fake-cluster.js';

const KEYS = ['a', 'b', 'c', 'd'];

/** Accepts every stream. Tests inject changes through `listeners`. */
class Logs implements ChangeTransport {
  readonly listeners = new Map<string, ChangeListener>();
  /** Streams stay silent until the test opens them. */
  isSlow = false;

  follow(address: string, _range: unknown, _since: unknown, listener: ChangeListener): () => void {
    const node = address.split(':', 1)[0]!;
    this.listeners.set(node, listener);
    if (!this.isSlow) this.open(node);
    return () => void this.listeners.delete(node);
  }

  open(node: string): void {
    this.listeners.get(node)!.page({ log: `${node}/1`, position: 0, end: 0, changes: [] });
  }
}

async function watching(answer: (key: string) => Reply): Promise<Connected & { readonly logs: Logs }> {
  const here = createFixture();
  const logs = new Logs();
  here.cluster.script = (_, request: Request) => {
    if (request.kind === 'get') return answer(request.key);
    if (request.kind !== 'scan') return undefined;
    // Like a node's, a page of values fails if a key cannot be read.
    if (request.returns === 'values') return KEYS.map(answer).find(({ kind }) => kind === 'error');
    const keys = KEYS.filter((key) => request.from === '' || key >= request.from || keyAfter(key) === request.from);
    return {
      kind: 'page',
      keys: keys.filter((key) => keyAfter(key) !== request.from),
      items: [],
      missing: [],
      through: null,
    };
  };
  const client = opening(here, undefined, { breaker: false }, HALF, logs);
  await here.clock.turn();
  return { ...here, client: await client, logs };
}

async function keysOf(here: Connected, watch: Watcher, count: number): Promise<string[]> {
  const keys: string[] = [];
  while (keys.length < count) keys.push((await settled(here, watch.next(), 50)).value!.key);
  return keys;
}

test('a temporarily unreadable key does not block other changes and is delivered later', async (t) => {
  let failures = 12;
  const here = await watching((key) => {
    if (key !== 'b' || failures === 0) return valueReply(new TextEncoder().encode(key));
    failures -= 1;
    return errorReply('UNAVAILABLE');
  });
  const watch = here.client.watch({ snapshot: true });
  t.deepEqual(await keysOf(here, watch, 4), ['a', 'c', 'd', 'b']);
  await settled(here, watch.return());
});

test('a watch resumed with no new changes is caught up as soon as its streams open', async (t) => {
  const here = await watching((key) => valueReply(new TextEncoder().encode(key)));
  const first = here.client.watch();
  const changes = [{ key: 'a', accepted: NO_BALLOT, deleted: false }];
  here.logs.listeners.get('n1')!.page({ log: 'n1/1', position: 0, end: 0, changes });
  const { cursor } = (await settled(here, first.next())).value!;
  await settled(here, first.return());

  here.logs.isSlow = true;
  const watch = here.client.watch({ cursor });
  let isCaughtUp = false;
  void watch.caughtUp.then(() => (isCaughtUp = true));
  void watch.next();
  await here.clock.turn();
  t.false(isCaughtUp);
  for (const node of here.logs.listeners.keys()) here.logs.open(node);
  await here.clock.turn();
  t.true(isCaughtUp);
  await settled(here, watch.return());
});

test('a write that never reaches a majority does not hide the acknowledged write before it', async (t) => {
  const reply = valueReply(Uint8Array.of(1));
  const here = await watching(() => reply);
  const watch = here.client.watch();
  const changes = [{ key: 'a', accepted: { ...reply.accepted, time: reply.accepted.time + 1 }, deleted: false }];
  here.logs.listeners.get('n1')!.page({ log: 'n1/1', position: 2, end: 2, changes });
  t.deepEqual(await keysOf(here, watch, 1), ['a']);
});

test('a watch that misses changes for longer than the cursor lifetime fails, and its cursor expires', async (t) => {
  const here = await watching(() => valueReply(null));
  const watch = here.client.watch();
  here.logs.isSlow = true;
  for (const listener of [...here.logs.listeners.values()]) listener.ended(new Error('reset'));
  await here.clock.pass(1_000);
  here.clock.nowMs += 5 * 3_600_000;
  for (const node of ['n1', 'n2'])
    here.logs.listeners.get(node)!.page({ log: `${node}/2`, position: 0, end: 0, changes: [] });
  await t.throwsAsync(watch.next(), { code: 'UNAVAILABLE', message: /three hours/ });
  t.throws(() => here.client.watch({ cursor: watch.cursor }), { code: 'INVALID_ARGUMENT' });
});

test('at the limit of open watches, a new watch is refused until another one ends', async (t) => {
  const { client } = await watching(() => valueReply(null));
  const watches = Array.from({ length: WATCHES_MAX }, () => client.watch());
  t.throws(() => client.watch(), { code: 'OVERLOADED', message: /limit of 16000/ });
  await watches[0]!.return();
  await t.notThrowsAsync(client.watch().begun);
});

test('watches that share a signal add one listener to it, and all end with it', async (t) => {
  const here = await watching(() => valueReply(null));
  const stop = new AbortController();
  const watches = Array.from({ length: 5 }, () => here.client.watch({ signal: stop.signal }));
  await watches[0]!.return();
  t.is(getEventListeners(stop.signal, 'abort').length, 1);
  stop.abort();
  for (const watch of watches) t.like(await watch.next(), { done: true });
  t.is(getEventListeners(stop.signal, 'abort').length, 0);
});

test('idle watches set no timers of their own', async (t) => {
  const { client, clock } = await watching(() => valueReply(null));
  await Promise.all(Array.from({ length: 1_000 }, () => client.watch().begun));
  const setTimer = clock.setTimer.bind(clock);
  let timers = 0;
  clock.setTimer = (ms, run) => {
    timers += 1;
    return setTimer(ms, run);
  };
  await clock.pass(1_000);
  t.true(timers < 100, `${timers} timers`);
});

test('close() ends watches, notifies key listeners and refuses new watches', async (t) => {
  const here = await watching(() => valueReply(null));
  const next = here.client.watch().next();
  const failure = new Promise<Error>((failed) => {
    here.client.subscribeToKeys({ changed: () => undefined, missed: () => undefined, failed });
  });
  await settled(here, here.client.close());
  t.like(await next, { done: true });
  t.like(await failure, { code: 'UNAVAILABLE' });
  t.throws(() => here.client.watch(), { code: 'UNAVAILABLE' });
});
