/** Bulk calls over one 125 KB/s link that all connections share, in virtual time. */
import test from 'ava';
import type { ClientOptions } from '../../../src/client/calls/options.js';
import type { Reply } from '../../../src/core/requests/request.js';
import type { ChangeTransport } from '../../../src/ports/changes.js';
import type { PipeRequest } from '../../../src/ports/pipe.js';
import { HALF, opening, settled, createFixture } from '../client-fixture.js';
import { mutated, type FakePipe } from '../fake-cluster.js';
import { Contents, keysOf, numberedKeys } from '../scan/scan-cluster.js';

const KEYS = numberedKeys(500);
const VALUE = new Uint8Array(10_000);
const ENTRIES = KEYS.map((key) => ({ key, value: VALUE }));
const MS_PER_VALUE = 80;
const EMPTY_LOGS: ChangeTransport = {
  follow(address, _range, _since, listener) {
    listener.page({ log: `${address.split(':', 1)[0]!}/1`, position: 0, end: 0, changes: [] });
    return () => undefined;
  },
};

interface Frame {
  readonly sentMs: number;
  readonly replies: [PipeRequest, Reply][];
  valuesLeft: number;
}

/** With `isBatched`, simultaneous requests share a frame. Otherwise most frames are too small to report progress. */
async function slowLink({ isBatched = true, isExternal = false } = {}, options: ClientOptions = {}) {
  const here = createFixture();
  const { cluster, clock } = here;
  const contents = new Contents(cluster.nodes);
  contents.pageMax = 100;
  for (const key of KEYS) contents.put(key, VALUE);
  cluster.isExternal = isExternal;
  const queues = new Map<FakePipe, Frame[]>();
  cluster.script = (node, request) => {
    const { pipe, sent } = cluster.received.findLast((one) => one.request === request)!;
    const reply = contents.answer(node, request) ?? mutated(request);
    const queue = queues.get(pipe) ?? [];
    queues.set(pipe, queue);
    if (!isBatched || queue.at(-1)?.sentMs !== clock.nowMs)
      queue.push({ sentMs: clock.nowMs, replies: [], valuesLeft: 0 });
    queue.at(-1)!.replies.push([sent, reply]);
    queue.at(-1)!.valuesLeft += reply.kind === 'page' ? reply.items.length : 1;
    return undefined;
  };
  const link = { isUp: true };
  const transferOneValue = (): void => {
    if (link.isUp) clock.setTimer(MS_PER_VALUE, transferOneValue);
    const [pipe, queue] = [...queues].find(([, frames]) => frames.length > 0) ?? [];
    if (pipe === undefined || queue === undefined) return;
    // Connections take turns.
    queues.delete(pipe);
    queues.set(pipe, queue);
    if ((queue[0]!.valuesLeft -= 1) > 0) pipe.events.progressed?.();
    else for (const [sent, reply] of queue.shift()!.replies) pipe.answer(sent, reply);
  };
  transferOneValue();
  const client = await settled(here, opening(here, undefined, options, HALF, EMPTY_LOGS));
  const startedMs = clock.nowMs;
  const done = <T>(call: Promise<T>, withinMs = 1.5 * KEYS.length * MS_PER_VALUE): Promise<T> => {
    const late = new Promise<never>((_, reject) => {
      clock.setTimer(startedMs + withinMs - clock.nowMs, () => reject(new Error(`not done after ${withinMs} ms`)));
    });
    return settled(here, Promise.race([call, late]), 100);
  };
  return { ...here, client, contents, link, done };
}

const failures = (entries: readonly { readonly ok: boolean }[]): number => entries.filter(({ ok }) => !ok).length;

for (const isBatched of [true, false]) {
  const frames = isBatched ? 'large frames' : 'small frames';

  test(`getMany finishes with ${frames}`, async (t) => {
    const { client, done } = await slowLink({ isBatched });
    t.is(failures(await done(client.getMany(KEYS))), 0);
  });

  test(`putMany finishes with ${frames}`, async (t) => {
    const { client, done } = await slowLink({ isBatched });
    t.is(failures(await done(client.putMany(ENTRIES))), 0);
  });

  test(`a watch snapshot finishes with ${frames}`, async (t) => {
    const { client, done } = await slowLink({ isBatched });
    const keys: string[] = [];
    const consume = async (): Promise<void> => {
      for await (const { key } of client.watch({ snapshot: true })) if (keys.push(key) === KEYS.length) return;
    };
    await done(consume());
    t.deepEqual(keys, KEYS);
  });
}

test('a scan finishes, in pages that take about a second', async (t) => {
  const { client, contents, done } = await slowLink();
  t.deepEqual(await done(keysOf(client.scan())), KEYS);
  t.true(contents.scans.slice(1).every(({ limit }) => limit >= 10 && limit <= 15));
});

test('a scan finishes if no node can coordinate it', async (t) => {
  const { client, done } = await slowLink({ isExternal: true });
  t.deepEqual(await done(keysOf(client.scan())), KEYS);
});

test('a timeout set on the call or on the client is not extended', async (t) => {
  for (const [onClient, onCall] of [
    [{ timeoutMs: 5_000 }, {}],
    [{}, { timeoutMs: 5_000 }],
  ]) {
    const { client, done } = await slowLink({}, onClient);
    t.true(failures(await done(client.getMany(KEYS, { ...onCall, allSettled: true }), 5_200)) > 0);
  }
});

test('a batch ends one default timeout after bytes stop moving', async (t) => {
  const { client, clock, link, done } = await slowLink();
  clock.setTimer(8_000, () => (link.isUp = false));
  t.is(failures(await done(client.putMany(ENTRIES, { allSettled: true }), 13_300)), KEYS.length);
});
