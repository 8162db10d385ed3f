import test from 'ava';
import { FulcrumError } from '../../../src/core/errors.js';
import { connected, fails, keyOf, operationTimes } from '../client-fixture.js';
import { errorReply, mutated, valueReply } from '../fake-cluster.js';

const KEY = keyOf(['n1', 'n2', 'n3']);

test('a call queued on a connection that closes moves to the next node without using up an attempt', async (t) => {
  const { client, cluster, clock } = await connected();
  cluster.script = () => errorReply('CONDITION_FAILED', { retryable: false });
  const put = fails(t, client.put(KEY, 1), 'CONDITION_FAILED');
  cluster.pipeTo('n1').lose('reset');
  await clock.turn();
  t.true((await put).definite);
  t.deepEqual(
    cluster.received.map(({ node }) => node),
    ['n2'],
  );
});

test('a write in flight on a connection that closes is retried elsewhere with the same operation ID', async (t) => {
  const { client, cluster, clock } = await connected();
  const put = client.put(KEY, 1);
  await clock.turn();
  cluster.script = (_, request) => mutated(request);
  cluster.pipeTo('n1').lose('killed');
  await clock.turn();
  t.is((await put).key, KEY);
  t.deepEqual(
    cluster.received.map(({ node }) => node),
    ['n1', 'n2'],
  );
  const [first, second] = operationTimes(cluster);
  t.is(first, second);
});

test('all calls in flight on a lost node fail over, regardless of the retry budget', async (t) => {
  const { client, cluster, clock } = await connected({ retryBudget: { tokens: 10 } });
  const puts = Array.from({ length: 500 }, (_, index) => client.put(KEY, index));
  await clock.turn();
  cluster.script = (_, request) => mutated(request);
  cluster.pipeTo('n1').lose('killed');
  await clock.turn();
  t.is((await Promise.all(puts)).length, 500);
});

test('the retry budget applies when a second node is lost', async (t) => {
  const { client, cluster, clock } = await connected({ retryBudget: { tokens: 10, cost: 5 } });
  const puts = Promise.allSettled(Array.from({ length: 500 }, (_, index) => client.put(KEY, index)));
  for (const node of ['n1', 'n2']) {
    await clock.turn();
    cluster.pipeTo(node).lose('killed');
  }
  await clock.pass(6_000);
  await puts;
  const few = cluster.received.length - 500 - 500;
  t.true(few >= 2 && few <= 3 * 5, `${few}: three at a time, for a second each`);
});

test('a call moves to the next node after the attempt timeout', async (t) => {
  const { client, cluster, clock } = await connected();
  cluster.script = (node) => (node === 'n1' ? undefined : valueReply(null));
  const got = client.get(KEY);
  await clock.pass(1_100);
  t.false((await got).found);
  t.deepEqual(
    cluster.received.map(({ node }) => node),
    ['n1', 'n3'],
  );
});

test('a reply that arrives after the attempt timeout still completes the call', async (t) => {
  const { client, cluster, clock } = await connected();
  const put = client.put(KEY, 1);
  await clock.pass(1_100);
  t.is(cluster.received.length, 2);
  const [first, second] = cluster.received;
  first!.pipe.answer(first!.sent, mutated(first!.request));
  t.is((await put).existed, false);
  second!.pipe.answer(second!.sent, mutated(second!.request));
  await clock.pass(5_000);
  t.is(cluster.received.length, 2);
});

for (const retryable of [true, false])
  for (const [lateReply, code] of [
    ['a result', 'ok'],
    ['a refusal', 'OVERLOADED'],
    ['nothing', 'OUTCOME_UNKNOWN'],
  ] as const)
    test(`a write whose retries get a ${retryable ? 'retryable' : 'final'} refusal waits for its first attempt, which yields ${lateReply}`, async (t) => {
      const { client, cluster, clock } = await connected();
      const refusal = errorReply('OVERLOADED', { retryable });
      cluster.script = () => (cluster.received.length === 1 ? undefined : refusal);
      let outcome: string | undefined;
      client.put(KEY, 1).then(
        () => (outcome = 'ok'),
        (error: unknown) => (outcome = (error as FulcrumError).code),
      );
      await clock.pass(4_800);
      t.is(outcome, undefined);
      const { pipe, sent, request } = cluster.received[0]!;
      if (lateReply !== 'nothing') pipe.answer(sent, lateReply === 'a result' ? mutated(request) : refusal);
      await clock.pass(lateReply === 'nothing' ? 250 : 100);
      t.is(outcome, code);
      t.is(cluster.received.length, retryable ? 3 : 2);
    });

test('a retryable refusal is retried on another node with exponential backoff', async (t) => {
  const { client, cluster, clock } = await connected();
  const sentAtMs: number[] = [];
  const startedMs = clock.nowMs;
  cluster.script = () => {
    sentAtMs.push(clock.nowMs - startedMs);
    return errorReply('OVERLOADED');
  };
  const got = fails(t, client.get(KEY), 'OVERLOADED');
  await clock.pass(500);
  await got;
  t.deepEqual(
    cluster.received.map(({ node }) => node),
    ['n1', 'n3', 'n2'],
  );
  const [first, second, third] = sentAtMs;
  t.is(first, 0);
  t.true(second! >= 25 && second! <= 45, `half of 50 ms, and a tick or two: ${second}`);
  t.true(third! - second! >= 50 && third! - second! <= 70, `half of 100 ms, and a tick or two: ${third! - second!}`);
});

test('a retry waits for the refusal’s retryAfterMs', async (t) => {
  const { client, cluster, clock } = await connected();
  cluster.script = () => errorReply('OVERLOADED', { retryAfterMs: 400 });
  const got = fails(t, client.get(KEY), 'OVERLOADED');
  await clock.pass(390);
  t.is(cluster.received.length, 1);
  await clock.pass(5_000);
  t.is(cluster.received.length, 3);
  await got;
});

test('a refused call is not retried shortly before its deadline', async (t) => {
  const { client, cluster, clock } = await connected();
  cluster.script = () => errorReply('OVERLOADED');
  const put = fails(t, client.put(KEY, 1, { timeoutMs: 50 }), 'OVERLOADED');
  await clock.turn();
  cluster.script = undefined;
  await clock.pass(100);
  t.true((await put).definite);
  t.is(cluster.received.length, 1);
});

test('a refusal that is not retryable is not retried', async (t) => {
  const { client, cluster, clock } = await connected();
  cluster.script = () => errorReply('INVALID_ARGUMENT', { retryable: false });
  const got = fails(t, client.get(KEY), 'INVALID_ARGUMENT');
  await clock.pass(1_000);
  await got;
  t.is(cluster.received.length, 1);
});

test('a call makes at most three attempts, even with a single node', async (t) => {
  const { client, cluster, clock } = await connected({ nodes: ['n1'], replicas: 1 });
  cluster.script = () => errorReply('UNAVAILABLE');
  const got = fails(t, client.get('k'), 'UNAVAILABLE');
  await clock.pass(5_000);
  await got;
  t.is(cluster.received.length, 3);
});

test('a write is reported as not applied if every attempt was refused', async (t) => {
  const { client, cluster, clock } = await connected();
  cluster.script = () => errorReply('UNAVAILABLE', { missing: ['n2', 'n3'] });
  const put = fails(t, client.put(KEY, 1), 'UNAVAILABLE');
  await clock.pass(1_000);
  t.true((await put).definite);
  t.deepEqual((await put).missing, ['n2', 'n3']);
  t.is(cluster.received.length, 3);
});

test('a write’s outcome is unknown if one attempt got no reply, even though the retry was refused', async (t) => {
  const { client, cluster, clock } = await connected();
  const put = fails(t, client.put(KEY, 1), 'OUTCOME_UNKNOWN');
  await clock.turn();
  cluster.script = () => errorReply('UNAVAILABLE');
  cluster.pipeTo('n1').lose('killed');
  await clock.pass(1_000);
  const error = await put;
  t.false(error.definite);
  t.false(error.retryable, 'the same call again would be another operation');
  t.true(error.cause instanceof FulcrumError && error.cause.code === 'UNAVAILABLE');
});

test('a write is reported as not applied if its timed-out attempt is later refused', async (t) => {
  const { client, cluster, clock } = await connected();
  cluster.script = (node) => (node === 'n1' ? undefined : errorReply('OVERLOADED', { retryAfterMs: 300 }));
  const put = fails(t, client.put(KEY, 1), 'OVERLOADED');
  await clock.pass(1_050);
  t.is(cluster.received.length, 2);
  const [first] = cluster.received;
  first!.pipe.answer(first!.sent, errorReply('OVERLOADED'));
  await clock.pass(2_000);
  t.true((await put).definite);
  t.is(cluster.received.length, 3);
});

test('CONDITION_FAILED on a retry is final, because replicas would recognize an earlier attempt that was applied', async (t) => {
  const { client, cluster, clock } = await connected();
  const put = fails(t, client.put(KEY, 1), 'CONDITION_FAILED');
  await clock.turn();
  cluster.script = () => errorReply('CONDITION_FAILED', { retryable: false });
  cluster.pipeTo('n1').lose('killed');
  await clock.turn();
  t.true((await put).definite);
});

test('an unanswered write fails with OUTCOME_UNKNOWN, and an unanswered read with TIMEOUT', async (t) => {
  const { client, clock, cluster } = await connected();
  const put = fails(t, client.put(KEY, 1, { timeoutMs: 800 }), 'OUTCOME_UNKNOWN');
  const got = fails(t, client.get(KEY, { timeoutMs: 800 }), 'TIMEOUT');
  await clock.pass(790);
  t.is(cluster.received.length, 2);
  await clock.pass(30);
  t.false((await put).definite);
  t.true((await got).definite);
  t.true((await put).cause instanceof FulcrumError);
});

test('a call keeps to its total timeout, and each attempt carries the remaining time', async (t) => {
  const { client, clock, cluster } = await connected();
  const startedMs = clock.nowMs;
  const got = fails(t, client.get(KEY, { timeoutMs: 1_500 }), 'TIMEOUT');
  let endedMs = 0;
  void got.then(() => (endedMs = clock.nowMs - startedMs));
  await clock.pass(3_000);
  await got;
  t.true(endedMs >= 1_500 && endedMs <= 1_530, `${endedMs}`);
  const [first, second, ...more] = cluster.received.map(({ request }) => request.timeoutMs);
  t.is(first, 950);
  t.true(second! >= 423 && second! <= 450, `${second}`);
  t.deepEqual(more, []);
});

test('if all nodes are down, a write is reported as not applied, with the error of each node', async (t) => {
  const { client, cluster, clock } = await connected();
  for (const node of cluster.nodes) cluster.down.add(node);
  for (const node of cluster.nodes) cluster.pipeTo(node).lose('killed');
  await clock.pass(5_000);
  const put = fails(t, client.put(KEY, 1), 'UNAVAILABLE');
  await clock.pass(500);
  t.true((await put).definite);
  t.regex((await put).message, /n1.*n2.*n3/);
  t.truthy((await put).cause);
});

test('a write in flight when all nodes are killed has an unknown outcome', async (t) => {
  const { client, cluster, clock } = await connected();
  const put = fails(t, client.put(KEY, 1), 'OUTCOME_UNKNOWN');
  await clock.turn();
  for (const node of cluster.nodes) cluster.down.add(node);
  for (const node of cluster.nodes) cluster.pipeTo(node).lose('killed');
  await clock.pass(5_000);
  t.false((await put).definite);
  t.regex((await put).message, /unknown: one attempt got no reply, and the last attempt failed \(no node is available/);
});

test('an unknown outcome that a node reports is passed on as it is', async (t) => {
  const { client, cluster, clock } = await connected();
  cluster.script = () => errorReply('OUTCOME_UNKNOWN', { definite: false, retryable: false });
  const put = fails(t, client.put(KEY, 1), 'OUTCOME_UNKNOWN');
  await clock.turn();
  t.is((await put).message, 'refused with OUTCOME_UNKNOWN');
});

test('a write whose operation ID is rejected as TOO_OLD on the first attempt is retried with a newer ID', async (t) => {
  const { client, cluster, clock } = await connected();
  const floor = clock.physicalMicros() + 200_000;
  cluster.script = (_, request) =>
    cluster.received.length === 1 ? errorReply('TOO_OLD', { floor, retryable: false }) : mutated(request);
  const put = client.put(KEY, 1);
  await clock.turn();
  t.false((await put).existed);
  const [first, second] = operationTimes(cluster);
  t.true(first! < floor);
  t.true(second! > floor);
  t.deepEqual(
    cluster.received.map(({ node }) => node),
    ['n1', 'n1'],
  );
});

test('a write that repeatedly loses races with other clients gets up to 16 new operation IDs', async (t) => {
  const { client, cluster, clock } = await connected();
  const tooOld = errorReply('TOO_OLD', { floor: clock.physicalMicros(), retryable: false });
  cluster.script = (_, request) => (cluster.received.length <= 16 ? tooOld : mutated(request));
  await Promise.all([client.put(KEY, 1), clock.pass(100)]);
  const ownTimes = operationTimes(cluster).filter((time) => time !== 1);
  t.deepEqual([ownTimes.length, new Set(ownTimes).size], [9, 9], 'every second restart leaves the ID to the node');
  cluster.script = () => tooOld;
  await Promise.all([fails(t, client.put(KEY, 1), 'TOO_OLD'), clock.pass(100)]);
  t.is(cluster.received.length, 34);
});

test('a write rejected as TOO_OLD after an unanswered attempt has an unknown outcome and gets no new operation ID', async (t) => {
  const { client, cluster, clock } = await connected();
  const put = fails(t, client.put(KEY, 1), 'OUTCOME_UNKNOWN');
  await clock.turn();
  cluster.script = () => errorReply('TOO_OLD', { floor: clock.physicalMicros(), retryable: false });
  cluster.pipeTo('n1').lose('killed');
  await clock.pass(1_000);
  t.false((await put).definite);
  t.is(cluster.received.length, 2);
  t.is(new Set(operationTimes(cluster)).size, 1);
});

test('a write rejected as TOO_OLD fails if the timestamp that the node requires is beyond the allowed clock skew', async (t) => {
  const { client, cluster, clock } = await connected();
  const floor = clock.physicalMicros() + 10_000_000;
  cluster.script = () => errorReply('TOO_OLD', { floor, retryable: false });
  const put = fails(t, client.put(KEY, 1), 'TOO_OLD');
  await clock.turn();
  t.true((await put).definite);
  cluster.script = (_, request) => mutated(request);
  await Promise.all([client.put('other', 1), clock.turn()]);
  t.true(operationTimes(cluster).at(-1)! < floor);
});

test('operation IDs are unique and increasing', async (t) => {
  const { client, cluster, clock } = await connected();
  cluster.script = (_, request) => mutated(request);
  await Promise.all([...Array.from({ length: 100 }, () => client.put(KEY, 1)), clock.turn()]);
  const times = operationTimes(cluster);
  t.is(times.length, 100);
  t.true(times.every((time, index) => index === 0 || time > times[index - 1]!));
});

test('a write’s timestamp exceeds the version that an earlier call returned', async (t) => {
  const { client, cluster, clock } = await connected();
  const time = clock.physicalMicros() + 400_000;
  const version = { time, incarnation: '00000000000000dd', sub: 0, index: 0 };
  cluster.script = (_, request) => (request.kind === 'get' ? valueReply(null, { version }) : mutated(request));
  await Promise.all([client.get(KEY), clock.turn()]);
  await Promise.all([client.put(KEY, 1, { level: 'ONE' }), clock.turn()]);
  t.is(cluster.received.length, 2);
  const { request } = cluster.received[1]!;
  t.true(request.kind === 'mutate' && request.operation.id.time > time);
});

test('a stream that throws on send is treated as lost, and the write is retried with the same ID', async (t) => {
  const { client, cluster, clock } = await connected();
  cluster.script = (_, request) => mutated(request);
  cluster.pipeTo('n1').send = () => {
    throw new Error('write after end');
  };
  const put = client.put(KEY, 1);
  await clock.turn();
  t.is((await put).key, KEY);
  t.deepEqual(
    cluster.received.map(({ node }) => node),
    ['n2'],
  );
  t.true(cluster.pipeTo('n1').isClosed);
});
