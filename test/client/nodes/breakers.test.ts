import test, { type ExecutionContext } from 'ava';
import { circuitOpen } from '../../../src/client/failures.js';
import type { Entry } from '../../../src/client/calls/batch.js';
import type { ClientEvent } from '../../../src/client/events.js';
import type { ClientOptions } from '../../../src/client/calls/options.js';
import type { FulcrumError } from '../../../src/core/errors.js';
import {
  answersAfter,
  askedOf,
  connected,
  fails,
  goodReply,
  keyOf,
  settled,
  type Connected,
} from '../client-fixture.js';
import { RECEIPT } from '../../core/receipts.js';
import { errorReply, valueReply, type FakeClusterOptions } from '../fake-cluster.js';

const KEY = keyOf(['n1', 'n2', 'n3']);
const PRIMARY_OF = { n1: KEY, n2: keyOf(['n2', 'n1', 'n3']), n3: keyOf(['n3', 'n1', 'n2']) };
type Name = keyof typeof PRIMARY_OF;

/** Breakers that open after four calls, and calls that are sent once and wait 100 ms. */
function strict(options: ClientOptions & FakeClusterOptions = {}): Promise<Connected> {
  return connected({ attemptTimeoutMs: 100, breaker: { callsMin: 4 }, hedge: false, ...options });
}

/** Makes these nodes stop replying and waits until the client has detected it. */
async function breakOpen(here: Connected, broken: readonly Name[]): Promise<void> {
  const fine = (['n1', 'n2', 'n3'] as const).filter((node) => !broken.includes(node));
  answersAfter(here, Object.fromEntries(fine.map((node) => [node, 0])));
  for (const node of broken) {
    const calls = Array.from({ length: 4 }, () => here.client.get(PRIMARY_OF[node], { level: 'ONE', timeoutMs: 90 }));
    await settled(here, Promise.allSettled(calls));
  }
  await here.clock.pass(110);
  // Wait until earlier replies no longer count as evidence that the nodes are alive.
  await here.clock.pass(1_000);
}

function stateOf({ client }: Connected, node: string): string {
  return client.breakers.find((one) => one.node === node)!.state.kind;
}

test('a failing node’s breaker opens, emits an event, and stops calls to the node', async (t) => {
  const here = await strict();
  const told: ClientEvent[] = [];
  here.client.onEvent((event) => {
    if (event.kind === 'breaker') told.push(event);
  });
  await breakOpen(here, ['n1']);
  const before = askedOf(here)['n1'];
  const startedMs = here.clock.nowMs;
  await settled(here, here.client.put(KEY, 1), 1);
  t.true(here.clock.nowMs - startedMs <= 1, 'no call waits for the node');
  t.is(askedOf(here)['n1'], before);
  t.is(stateOf(here, 'n1'), 'open');
  const { retryAfterMs } = here.client.breakers.find(({ node }) => node === 'n1')!;
  t.true(retryAfterMs > 3_000 && retryAfterMs <= 5_000, `${retryAfterMs}`);
  t.like(told[0], { kind: 'breaker', node: 'n1', from: 'closed' });
  t.is(told.length, 1);
});

test('if open breakers leave too few replicas, a call fails immediately and names the nodes', async (t) => {
  const here = await strict();
  await breakOpen(here, ['n2', 'n3']);
  const { client, cluster, clock } = here;
  const sent = cluster.received.length;
  const nowMs = clock.nowMs;
  const check = async (call: Promise<unknown>, required: number): Promise<FulcrumError> => {
    const error = await fails(t, call, 'CIRCUIT_OPEN');
    t.true(error.definite && error.retryable);
    t.deepEqual([error.required, error.received, error.missing], [required, 1, ['n2', 'n3']]);
    t.true(error.retryAfterMs! > 0 && error.retryAfterMs! <= 5_000, `${error.retryAfterMs}`);
    return error;
  };
  const error = await check(client.get(KEY, { level: 'QUORUM' }), 2);
  t.regex(error.message, /n2, n3/);
  await check(client.put(KEY, 1, { level: 'ALL' }), 3);
  await check(client.create(KEY, 1), 2);
  t.is(clock.nowMs, nowMs, 'no time has passed');
  t.is(cluster.received.length, sent, 'nothing was sent');
  await settled(here, client.get(KEY, { level: 'ONE' }), 1);
  await settled(here, client.get(KEY, { level: 'QUORUM', allowStale: true }), 1);
  t.is(cluster.received.length, sent + 2, 'a call that needs one replica is still sent');
});

test('a call in flight when the breakers open waits for them and succeeds', async (t) => {
  const here = await strict();
  const { client, clock, cluster } = here;
  const put = client.put(KEY, 1, { timeoutMs: 20_000 });
  await clock.turn();
  const [first] = cluster.received;
  first!.pipe.answer(first!.sent, errorReply('OVERLOADED', { retryAfterMs: 1_500 }));
  await breakOpen(here, ['n2', 'n3']);
  await fails(t, client.get(KEY), 'CIRCUIT_OPEN');
  await clock.pass(500);
  cluster.script = goodReply;
  t.is((await settled(here, put)).key, KEY);
});

/** Opens every breaker with a burst of writes, and then answers them late. */
async function afterLateReplies(reply: typeof goodReply): Promise<Connected> {
  const here = await strict();
  const { client, clock, cluster } = here;
  void Promise.allSettled(Array.from({ length: 30 }, (_, at) => client.put(`burst/${at}`, at)));
  while (client.breakers.some(({ state }) => state.kind !== 'open')) await clock.pass(50);
  for (const { node, pipe, sent, request } of [...cluster.received]) pipe.answer(sent, reply(node, request));
  await clock.turn();
  return here;
}

test('a new call waits for the open breakers of nodes that are completing earlier calls', async (t) => {
  const here = await afterLateReplies(goodReply);
  const sent = here.cluster.received.length;
  here.cluster.script = goodReply;
  const puts = Promise.allSettled(Array.from({ length: 30 }, (_, at) => here.client.put(`next/${at}`, at)));
  await here.clock.pass(500);
  t.is(here.cluster.received.length, sent, 'nothing is sent while the breakers are open');
  t.deepEqual(
    (await settled(here, puts)).filter(({ status }) => status === 'rejected'),
    [],
  );
});

test('a new call fails fast if the late replies are errors', async (t) => {
  const here = await afterLateReplies(() => errorReply('TIMEOUT'));
  await fails(t, here.client.put(KEY, 1), 'CIRCUIT_OPEN');
});

test('a new call fails fast again once the probes after late replies go unanswered', async (t) => {
  const here = await afterLateReplies(goodReply);
  await here.clock.pass(1_100);
  void Promise.allSettled(Object.values(PRIMARY_OF).map((key) => here.client.put(key, 1)));
  await here.clock.pass(400);
  for (const { state } of here.client.breakers) t.like(state, { kind: 'open', openMs: 10_000 });
  await fails(t, here.client.put(KEY, 1), 'CIRCUIT_OPEN');
});

const MANY_KEYS = Array.from({ length: 300 }, (_, index) => `many/${index}`);
const BATCHES = {
  putMany: ({ client }: Connected) =>
    client.putMany(
      MANY_KEYS.map((key) => ({ key, value: 1 })),
      { timeoutMs: 20_000, allSettled: true },
    ),
  getMany: ({ client }: Connected) => client.getMany(MANY_KEYS, { timeoutMs: 20_000, allSettled: true }),
};

for (const [name, batch] of Object.entries(BATCHES)) {
  test(`if circuit breakers open during a ${name}, its entries wait for the breakers to close`, async (t) => {
    const here = await strict();
    const { clock, cluster } = here;
    const entries: Promise<readonly Entry<unknown>[]> = batch(here);
    while (here.client.breakers.some(({ state }) => state.kind !== 'open')) await clock.pass(50);
    cluster.script = goodReply;
    for (const { node, pipe, sent, request } of cluster.received) pipe.answer(sent, goodReply(node, request));
    t.deepEqual(
      (await settled(here, entries)).flatMap(({ error }) => error?.code ?? []),
      [],
    );
  });

  test(`a ${name} that begins while the breakers are open fails at once with all of its entries`, async (t) => {
    const here = await strict();
    await breakOpen(here, ['n2', 'n3']);
    const entries: readonly Entry<unknown>[] = await batch(here);
    t.deepEqual([...new Set(entries.map(({ error }) => error?.code))], ['CIRCUIT_OPEN']);
  });
}

test('under an availability-first policy, one closed circuit breaker is enough unless the call needs a majority', async (t) => {
  const here = await strict({ policy: 'PA/EC' });
  await breakOpen(here, ['n2', 'n3']);
  await settled(here, here.client.put(KEY, 1, { level: 'QUORUM' }), 1);
  t.is((await fails(t, here.client.create(KEY, 1), 'CIRCUIT_OPEN')).required, 2);
});

test('a replica that recently answered another node counts as available although its circuit breaker is open', async (t) => {
  const here = await strict();
  await breakOpen(here, ['n2', 'n3']);
  const { cluster, client } = here;
  cluster.script = () => valueReply(null, { receipt: { ...RECEIPT, replicas: ['n1', 'n2'] } });
  await settled(here, client.get(KEY, { level: 'ONE' }));
  await settled(here, client.get(KEY, { level: 'QUORUM' }));
  await fails(t, client.get(KEY, { level: 'ALL' }), 'CIRCUIT_OPEN');
  t.is(stateOf(here, 'n2'), 'open');
});

test('a half-open breaker allows three probes, and further calls go to other nodes', async (t) => {
  const here = await strict();
  await breakOpen(here, ['n1']);
  await here.clock.pass(4_000);
  const before = askedOf(here);
  const calls = Array.from({ length: 8 }, () => here.client.put(KEY, 1));
  await here.clock.turn();
  const after = askedOf(here);
  t.is(after['n1']! - before['n1']!, 3);
  t.is(after['n2']! - (before['n2'] ?? 0), 5);
  t.is(stateOf(here, 'n1'), 'halfOpen');
  for (const { node, pipe, sent, request } of here.cluster.received) {
    if (node === 'n1') pipe.answer(sent, goodReply(node, request));
  }
  await settled(here, Promise.all(calls));
  t.is(stateOf(here, 'n1'), 'closed');
});

test('an aborted probe frees its slot for another call', async (t) => {
  const here = await strict();
  await breakOpen(here, ['n1']);
  await here.clock.pass(4_000);
  const giveUp = new AbortController();
  const probes = [0, 1, 2].map(() => fails(t, here.client.put(KEY, 1, { signal: giveUp.signal }), 'ABORTED'));
  await here.clock.turn();
  giveUp.abort();
  await Promise.all(probes);
  const before = askedOf(here)['n1']!;
  here.cluster.script = goodReply;
  await settled(here, Promise.all([0, 1, 2].map(() => here.client.put(KEY, 1))), 1);
  t.is(askedOf(here)['n1'], before + 3);
  t.is(stateOf(here, 'n1'), 'closed');
});

test('unanswered probes reopen the breaker for twice as long', async (t) => {
  const here = await strict();
  await breakOpen(here, ['n1']);
  await here.clock.pass(4_000);
  await settled(here, here.client.put(KEY, 1));
  t.is(stateOf(here, 'n1'), 'open');
  const state = here.client.breakers.find(({ node }) => node === 'n1')!.state;
  t.is(state.kind === 'open' && state.openMs, 10_000);
});

async function closedAfter(t: ExecutionContext, here: Connected, calls: () => Promise<unknown>): Promise<void> {
  for (let i = 0; i < 20; i += 1) await settled(here, calls()).catch(() => undefined);
  for (const { node, state } of here.client.breakers) {
    t.true(state.kind === 'closed' && state.failures === 0, `${node}: ${JSON.stringify(state)}`);
  }
}

test('failed conditions, cluster-wide errors and throttling do not open a breaker', async (t) => {
  const here = await strict();
  for (const code of ['CONDITION_FAILED', 'UNAVAILABLE', 'TIMEOUT', 'TOO_OLD', 'THROTTLED'] as const) {
    here.cluster.script = () => errorReply(code, { retryable: false });
    await closedAfter(t, here, () => here.client.put(KEY, 1));
  }
});

test('aborted calls do not open a breaker', async (t) => {
  const here = await strict();
  answersAfter(here, {});
  await closedAfter(t, here, async () => {
    const giveUp = new AbortController();
    const call = here.client.get(KEY, { signal: giveUp.signal });
    here.clock.setTimer(50, () => giveUp.abort());
    await call;
  });
});

test('a call that reaches its deadline counts against its node only after the attempt timeout', async (t) => {
  const here = await strict();
  const late = new Promise<void>((resolve) => here.clock.setTimer(80, resolve));
  answersAfter(here, { n1: 60 });
  const calls = Array.from({ length: 10 }, () => here.client.get(KEY, { timeoutMs: 30 }));
  await settled(here, Promise.allSettled(calls));
  await settled(here, late);
  t.deepEqual(here.client.breakers[0]!.state, { kind: 'closed', calls: 10, failures: 0 });
});

test('OVERLOADED replies do not open a breaker', async (t) => {
  const here = await strict({ retryBudget: false });
  here.cluster.script = (node) => (node === 'n1' ? errorReply('OVERLOADED') : valueReply(null));
  await settled(here, Promise.all(Array.from({ length: 8 }, () => here.client.get(KEY))));
  t.deepEqual(here.client.breakers[0]!.state, { kind: 'closed', calls: 8, failures: 0 });
});

test('a recovered node is probed within a second', async (t) => {
  const here = await strict({ retryBudget: false });
  await breakOpen(here, ['n1']);
  t.is(stateOf(here, 'n1'), 'open');
  here.cluster.script = goodReply;
  here.cluster.pipeTo('n1').lose('restarted');
  await here.clock.pass(1_100);
  await settled(here, Promise.all([0, 1, 2].map(() => here.client.put(KEY, 1))));
  t.is(stateOf(here, 'n1'), 'closed');
});

test('without breakers every call is sent', async (t) => {
  const here = await strict({ breaker: false });
  await breakOpen(here, ['n1', 'n2', 'n3']);
  const sent = here.cluster.received.length;
  await fails(t, settled(here, here.client.get(KEY, { timeoutMs: 90 })), 'TIMEOUT');
  t.is(here.cluster.received.length, sent + 1);
});

test('CIRCUIT_OPEN offers a lower level only if a replica is left', (t) => {
  const call = { title: 'get', mutates: false, isSafeToRepeat: false, unresolved: 0 };
  const messageWith = (received: number): string =>
    circuitOpen(call, { broken: ['n1', 'n2'], required: 2, received, retryAfterMs: 5 }).message;
  t.regex(messageWith(1), /Try again in 5 ms, or use a lower level$/);
  t.regex(messageWith(0), /Try again in 5 ms$/);
});
