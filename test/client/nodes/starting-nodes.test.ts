/** A refusal by a node that is starting or stopping must not fail a call that has time left. */
import test from 'ava';
import { decodeNodeFrame, encodeReplies } from '../../../src/adapters/wire/pipe-frames.js';
import type { Client } from '../../../src/client/client.js';
import { starting, stopping } from '../../../src/core/requests/refusals.js';
import { NO_PAGE, type Reply, type Request } from '../../../src/core/requests/request.js';
import { usersNotLoaded } from '../../../src/node/users/auth-errors.js';
import { connected } from '../calls/transaction-fixture.js';
import { fails, goodReply, keyOf, settled } from '../client-fixture.js';
import { errorReply } from '../fake-cluster.js';

const KEY = keyOf(['n1', 'n2', 'n3']);

function overWire(reply: Reply): Reply {
  const frame = decodeNodeFrame(encodeReplies([{ id: 1, reply }], 0));
  if (!('replies' in frame)) throw new Error('expected replies');
  return frame.replies[0]!.reply;
}

function served(node: string, request: Request): Reply {
  return request.kind === 'scan' ? NO_PAGE : goodReply(node, request);
}

const CATCHING_UP = overWire(starting('the node is catching up on missed writes'));
const REFUSALS: Record<string, Reply> = {
  'is catching up': CATCHING_UP,
  'has not loaded the users': overWire({ kind: 'error', error: usersNotLoaded() }),
  'is stopping': overWire(stopping()),
};
const CALLS: Record<string, (client: Client) => Promise<unknown>> = {
  get: (client) => client.get(KEY),
  put: (client) => client.put(KEY, 1),
  'put with an opId': (client) => client.put(KEY, 1, { opId: 'once' }),
  getMany: (client) => client.getMany([KEY]),
  putMany: (client) => client.putMany([{ key: KEY, value: 1 }]),
  scan: (client) => client.page(),
  transaction: (client) => client.atomic().put(KEY, 1).put('other', 2).commit(),
};

for (const [state, refusal] of Object.entries(REFUSALS)) {
  test(`a node that ${state} does not use up the last attempt of any kind of call`, async (t) => {
    for (const [kind, call] of Object.entries(CALLS)) {
      const here = await connected();
      const replies = [errorReply('TIMEOUT'), errorReply('STALE_EPOCH'), refusal];
      here.cluster.script = (node, request) => replies.shift() ?? served(node, request);
      await t.notThrowsAsync(settled(here, call(here.client)), kind);
      t.is(here.cluster.received.length, 4, kind);
    }
  });

  test(`every kind of call waits without a retry budget while its only node ${state}`, async (t) => {
    for (const [kind, call] of Object.entries(CALLS)) {
      const here = await connected({ discover: false, retryBudget: { tokens: 0 } });
      const servesAtMs = here.clock.nowMs + 3_900;
      here.cluster.script = (node, request) => (here.clock.nowMs < servesAtMs ? refusal : served(node, request));
      await t.notThrowsAsync(settled(here, call(here.client)), kind);
      t.true(here.clock.nowMs >= servesAtMs, kind);
      t.true(here.cluster.received.length <= 20, `${kind} backs off`);
    }
  });
}

test('a write that is refused until its deadline fails definitely, with the reason', async (t) => {
  const here = await connected();
  here.cluster.script = () => CATCHING_UP;
  const error = await settled(here, fails(t, here.client.put(KEY, 1), 'UNAVAILABLE'));
  t.true(error.definite);
  t.regex(error.message, /catching up/);
});

test('writes that waited for a starting node reach it in slow start', async (t) => {
  const here = await connected({ discover: false });
  here.cluster.script = () => CATCHING_UP;
  const puts = Promise.allSettled(Array.from({ length: 100 }, (_, at) => here.client.put(`key-${at}`, at)));
  await here.clock.pass(500);
  here.cluster.received.length = 0;
  here.cluster.script = () => undefined;
  await here.clock.pass(600);
  t.is(here.cluster.received.length, 32);
  here.cluster.script = goodReply;
  t.true((await settled(here, puts)).every(({ status }) => status === 'fulfilled'));
});

test('a call still fails quickly if one node is starting and the others have no quorum', async (t) => {
  const here = await connected();
  here.cluster.script = (node) =>
    node === 'n1' ? CATCHING_UP : errorReply('UNAVAILABLE', { required: 2, received: 1 });
  const startedMs = here.clock.nowMs;
  await settled(here, fails(t, here.client.put(KEY, 1), 'UNAVAILABLE'));
  t.true(here.clock.nowMs - startedMs < 600);
});

test('a call does not wait for a node that cannot start without its peers', async (t) => {
  const here = await connected({ discover: false });
  here.cluster.script = () => overWire(starting('its peers do not respond', ['n2', 'n3']));
  const error = await settled(here, fails(t, here.client.put(KEY, 1), 'UNAVAILABLE'));
  t.deepEqual(error.missing, ['n2', 'n3']);
  t.is(here.cluster.received.length, 3);
});
