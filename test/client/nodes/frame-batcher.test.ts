/** Tests that calls from concurrent request loops are sent in large batches without delaying other calls. */
import test from 'ava';
import type { ClientOptions } from '../../../src/client/calls/options.js';
import { LINGER_FROM_CALLS, LINGER_MS, READ_FROM_PRIMARY_MS } from '../../../src/core/defaults.js';
import { answersAfter, askedOf, connected, goodReply, keyOf, settled, type Connected } from '../client-fixture.js';

const AT_N1 = keyOf(['n1', 'n2', 'n3']);
const AT_N2 = keyOf(['n2', 'n3', 'n1']);

async function passMs({ clock }: Connected, ms: number): Promise<void> {
  for (let passed = 0; passed < ms; passed += 1) await clock.pass(1);
}

async function callsAFrame(options: ClientOptions): Promise<number> {
  const here = await connected(options);
  answersAfter(here, { n1: 7, n2: 9, n3: 11 });
  let next = 0;
  const caller = async (): Promise<void> => {
    while (next < 1_280) await here.client.put(`key-${next++}`, 1);
  };
  const done = Promise.all(Array.from({ length: 64 }, caller));
  await passMs(here, 400);
  await done;
  return next / here.cluster.pipes.flatMap(({ batches }) => batches).length;
}

interface Waiting extends ClientOptions {
  /** The number of puts left unanswered at node n2. */
  readonly others?: number;
  /** The latency of the put on n1 that precedes the measured call. */
  readonly answerMs?: number;
  readonly call?: (here: Connected) => unknown;
}

/** Returns the milliseconds between the reply to a put and the sending of its caller's next call. */
async function waitedMs({ others = 30, answerMs = 8, call, ...options }: Waiting): Promise<number> {
  const here = await connected(options);
  answersAfter(here, { n1: answerMs });
  for (let i = 0; i < others; i += 1) void here.client.put(AT_N2, i);
  void here.client.put(AT_N1, 0).then(() => (call === undefined ? here.client.put(AT_N1, 1) : call(here)));
  const { nowMs } = here.clock;
  while ((askedOf(here)['n1'] ?? 0) < 2) await here.clock.pass(1);
  return here.clock.nowMs - nowMs - answerMs;
}

test('calls from 64 request loops are sent about a third at a time, but in small batches if lingerMs is 0', async (t) => {
  t.true((await callsAFrame({})) > 18);
  t.true((await callsAFrame({ lingerMs: 0 })) < 6);
});

test('a hung node delays a batch no longer than the last reply’s latency or lingerMs', async (t) => {
  t.is(await waitedMs({}), 8);
  t.is(await waitedMs({ answerMs: 200 }), LINGER_MS);
  t.is(await waitedMs({ lingerMs: 3 }), 3);
});

test('calls do not wait for a batch if few are in flight', async (t) => {
  t.is(await waitedMs({ others: LINGER_FROM_CALLS - 2 }), 0);
});

test('a call does not wait for calls at another level, or if it has a large value or a short timeout', async (t) => {
  t.is(await waitedMs({ call: ({ client }) => client.put(AT_N1, 1, { level: 'ONE' }) }), 0);
  t.is(await waitedMs({ call: ({ client }) => client.put(AT_N1, new Uint8Array(100_000)) }), 0);
  t.is(await waitedMs({ call: ({ client }) => client.put(AT_N1, 1, { timeoutMs: 100 }) }), 0);
});

test('a call that was not triggered by a reply is sent without a batching delay', async (t) => {
  t.is(await waitedMs({ call: ({ client, clock }) => clock.setTimer(2, () => void client.put(AT_N1, 1)) }), 2);
});

test('a burst of QUORUM reads is batched to one node, but reads at ONE go to each key’s primary', async (t) => {
  const askedAt = async (level: 'ONE' | 'QUORUM'): Promise<number[]> => {
    const here = await connected();
    for (let i = 0; i < 32; i += 1) void here.client.get(i % 2 === 0 ? AT_N1 : AT_N2, { level });
    await here.clock.turn();
    return Object.values(askedOf(here));
  };
  t.deepEqual(await askedAt('ONE'), [16, 16]);
  t.deepEqual(await askedAt('QUORUM'), [28, 4]);
});

/** Makes n1 reply to its last frame with a single frame, as real nodes do. */
async function answerFrameOfN1({ cluster, clock }: Connected): Promise<void> {
  await clock.pass(5);
  const { pipe } = cluster.received.findLast(({ node }) => node === 'n1')!;
  const replies = pipe.batches.at(-1)!.map(({ id, request }) => ({ id, reply: goodReply('n1', request) }));
  pipe.events.replied(replies, cluster.clockOf(pipe.address));
}

/** Returns the nodes used when 32 callers read these keys at ONE directly after their replies from n1. */
async function askedUponAnswers(here: Connected, keys: readonly string[]): Promise<Record<string, number>> {
  answersAfter(here, {});
  const read = (key: string): Promise<unknown> => here.client.get(key, { level: 'ONE' });
  const before = askedOf(here);
  const callers = Array.from({ length: 32 }, (_, i) => read(AT_N1).then(() => read(keys[i % keys.length]!)));
  await here.clock.turn();
  answersAfter(here, { n1: 0, n2: 0 });
  await answerFrameOfN1(here);
  await settled(here, Promise.all(callers), 1);
  const asked = askedOf(here);
  return { n1: asked['n1']! - 32 - (before['n1'] ?? 0), n2: (asked['n2'] ?? 0) - (before['n2'] ?? 0) };
}

test('back-to-back reads at ONE are batched to one node, except for a key that the client has just written', async (t) => {
  const here = await connected();
  t.deepEqual(await askedUponAnswers(here, [AT_N1, AT_N2]), { n1: 32, n2: 0 });
  await settled(here, here.client.put(AT_N2, 1, { level: 'ONE' }), 1);
  t.deepEqual(await askedUponAnswers(here, [AT_N1, AT_N2]), { n1: 16, n2: 16 });
  await here.clock.pass(READ_FROM_PRIMARY_MS);
  t.deepEqual(await askedUponAnswers(here, [AT_N1, AT_N2]), { n1: 32, n2: 0 });
});

test('a full frame is sent as soon as its last call is made, even while other calls wait for a hung node', async (t) => {
  const here = await connected();
  const sent = (): number => askedOf(here)['n1']!;
  for (let i = 0; i < 32; i += 1) void here.client.put(AT_N2, i);
  const goOn = (): number => (void here.client.put(AT_N1, 1), sent());
  const callers = Array.from({ length: 32 }, () => here.client.put(AT_N1, 0).then(goOn));
  await answerFrameOfN1(here);
  t.deepEqual((await Promise.all(callers)).slice(-2), [32, 64]);
});
