/** A watch over a scripted cluster, whose answers fail when a test wants them to. */
import test from 'ava';
import { NO_BALLOT } from '../../../src/core/register/ballot.js';
import { keyAfter } from '../../../src/core/scan/key-range.js';
import type { Reply, Request } from '../../../src/core/request.js';
import type { ChangeListener, ChangeTransport } from '../../../src/ports/changes.js';
import type { Watcher } from '../../../src/client/watch/watcher.js';
import { HALF, opening, settled, world, type Connected } from '../connected.js';
import { errorReply, valueReply } from '../fake-cluster.js';

const KEYS = ['a', 'b', 'c', 'd'];

/** Follows whatever is asked for; what changes a test tells by `listeners`. */
class Logs implements ChangeTransport {
  readonly listeners = new Map<string, ChangeListener>();
  /** Nodes say nothing until a test opens their logs. */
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
  const here = world();
  const logs = new Logs();
  here.cluster.script = (_, request: Request) => {
    if (request.kind === 'get') return answer(request.key);
    if (request.kind !== 'list') return undefined;
    const keys = KEYS.filter((key) => request.from === '' || key >= request.from || keyAfter(key) === request.from);
    return { kind: 'keys', keys: keys.filter((key) => keyAfter(key) !== request.from), deleted: [], through: null };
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

test('a value that cannot be read for a while holds back no other one, and comes later', async (t) => {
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

test('a watch from a cursor since which nothing has changed is caught up as soon as the nodes say so', async (t) => {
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
