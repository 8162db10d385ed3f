import test from 'ava';
import type { MutateRequest } from '../../../src/core/requests/request.js';
import { outcomeUnknown } from '../../../src/core/requests/refusals.js';
import { Ring } from '../../../src/core/placement/ring.js';
import { snapshotReply } from '../../../src/core/transaction/transaction-replies.js';
import type { Transaction } from '../../../src/index.js';
import { RECEIPT } from '../../core/receipts.js';
import { answersAfter, fails, goodReply, operationTimes, settled } from '../client-fixture.js';
import { errorReply, mutated, valueReply } from '../fake-cluster.js';
import { CONFLICT, connected, failCommits, never, requestsOf } from './transaction-fixture.js';

async function rewrite(tx: Transaction): Promise<string> {
  tx.put('a', (await tx.get('a')).found);
  return 'done';
}

test('a transaction gives up after its attempts, and releases its reservations', async (t) => {
  const here = await connected();
  failCommits(here, CONFLICT);
  const error = await fails(t, settled(here, here.client.transaction(rewrite, { attempts: 6 })), 'CONDITION_FAILED');
  t.like(error, { key: 'a', definite: true, retryable: true });
  t.is(requestsOf(here).filter(({ kind }) => kind === 'mutate').length, 6);
  const actions = requestsOf(here).flatMap(({ reservation }) => reservation?.action ?? []);
  t.deepEqual(actions, ['acquire', 'release', 'acquire', 'release']);
});

test('a timeout or an abort ends a function that hangs, and nothing is sent', async (t) => {
  const here = await connected();
  const controller = new AbortController();
  const leaked: Transaction[] = [];
  const hang = (tx: Transaction): Promise<never> => {
    tx.put('a', leaked.push(tx));
    return never();
  };
  const aborted = here.client.transaction(hang, { signal: controller.signal });
  controller.abort('reason');
  t.like(await fails(t, aborted, 'ABORTED'), { definite: true, cause: 'reason' });
  t.true((await fails(t, settled(here, here.client.transaction(hang, { timeoutMs: 100 })), 'TIMEOUT')).definite);
  leaked.push(await here.client.transaction((tx) => tx));
  for (const tx of leaked) {
    t.throws(() => tx.put('a', 1), { message: /has ended/ });
    t.throws(() => tx.delete('a'), { message: /has ended/ });
    await t.throwsAsync(tx.get('a'), { message: /has ended/ });
  }
  t.deepEqual(requestsOf(here), []);
});

test('a function that hangs does not block the transactions queued behind it', async (t) => {
  const here = await connected();
  failCommits(here, CONFLICT, 1);
  await settled(here, here.client.transaction(rewrite));
  const hanging = fails(
    t,
    here.client.transaction((tx) => tx.get('a').then(never)),
    'TIMEOUT',
  );
  const startedMs = here.clock.nowMs;
  t.is(await settled(here, here.client.transaction(rewrite), 100), 'done');
  t.is(here.clock.nowMs - startedMs, 1_500);
  await settled(here, hanging, 500);
});

test('a user who may not reserve a key retries with a plain read', async (t) => {
  const here = await connected();
  failCommits(here, CONFLICT, 1);
  const { script } = here.cluster;
  const denied = errorReply('PERMISSION_DENIED', { retryable: false });
  here.cluster.script = (node, request) => (request.reservation === undefined ? script!(node, request) : denied);
  t.like(
    await settled(
      here,
      here.client.transaction((tx) => tx.get('a')),
    ),
    { found: false },
  );
});

test('a failed read fails the transaction even if the function catches it', async (t) => {
  const here = await connected();
  here.cluster.script = () => errorReply('UNAVAILABLE', { retryable: false });
  const careless = async (tx: Transaction): Promise<void> => tx.put('a', await tx.get('a').catch(() => 0));
  await fails(t, settled(here, here.client.transaction(careless)), 'UNAVAILABLE');
  t.true(requestsOf(here).every(({ kind }) => kind === 'get'));
});

test('an unknown outcome names resolveTransaction, unless there were no writes', async (t) => {
  const here = await connected();
  failCommits(here, outcomeUnknown('no majority answered'));
  for (const opId of [undefined, 'order']) {
    const error = await fails(t, settled(here, here.client.transaction(rewrite, { opId })), 'OUTCOME_UNKNOWN');
    t.regex(error.message, /now or later\. [^.]* client\.resolveTransaction\(error\.operation\)/);
    t.is(error.retryable, opId !== undefined);
  }
  t.true(
    (
      await fails(
        t,
        settled(
          here,
          here.client.transaction((tx) => tx.get('a')),
        ),
        'TIMEOUT',
      )
    ).definite,
  );
});

test('close waits for a running transaction and refuses new ones', async (t) => {
  const here = await connected();
  const [running, closed] = [here.client.transaction(rewrite), here.client.close()];
  await fails(t, here.client.transaction(rewrite), 'UNAVAILABLE');
  await settled(here, closed);
  t.is(await running, 'done');
  t.is(here.clock.timers, 0);
});

test('the near cache drops the written keys of an unconfirmed commit, and the reads that overlap it', async (t) => {
  const here = await connected({ nearCache: { maxAgeMs: 600_000 } });
  const cache = here.client.nearCache!;
  await settled(here, Promise.all([cache.get('a'), cache.get('checked')]));
  here.cluster.script = (node, request) =>
    'key' in request && request.key === 'b' ? goodReply(node, request) : undefined;
  const commit = here.client
    .atomic()
    .check('checked', 'absent')
    .put('a', 1)
    .put('b', 1)
    .delete('c')
    .commit({ timeoutMs: 200 });
  await settled(here, cache.get('b'));
  const slow = cache.get('c');
  await fails(t, settled(here, commit), 'OUTCOME_UNKNOWN');
  const { pipe, sent } = here.cluster.received.find(({ request }) => 'key' in request && request.key === 'c')!;
  pipe.answer(sent, valueReply(null));
  await slow;
  t.deepEqual(
    ['a', 'b', 'c', 'checked'].filter((key) => cache.held(key) !== undefined),
    ['checked'],
  );
});

test('a later write gets a timestamp above the ballot of a commit', async (t) => {
  const here = await connected();
  const time = here.clock.physicalMicros() + 300_000;
  here.cluster.script = (_, request) => ({ ...mutated(request), accepted: { ...mutated(request).accepted, time } });
  await settled(here, here.client.atomic().put('a', 1).commit());
  await settled(here, here.client.put('a', 2, { level: 'ONE' }));
  t.true(operationTimes(here.cluster)[1]! > time);
});

test("a slow snapshot is sent once, to its slot's primary", async (t) => {
  const here = await connected({ preferNodes: ['n2'] });
  here.cluster.script = undefined;
  const snapshots = Promise.all(['a', 'b', 'c', 'd', 'e', 'f'].map((key) => here.client.snapshot([key])));
  await here.clock.pass(2_500);
  t.is(here.cluster.received.length, 6);
  const ring = new Ring({ nodes: here.cluster.nodes, replicas: 3 });
  for (const { node, request, pipe, sent } of here.cluster.received) {
    t.is(node, ring.replicasOf((request as MutateRequest).key)[0]!);
    pipe.answer(sent, snapshotReply({ values: new Map(), receipt: RECEIPT, serverMicros: 1 }));
  }
  await snapshots;
});

test('commits that wait for locks are not repeated and open no circuit breaker', async (t) => {
  const here = await connected({ hedge: { writes: true } });
  answersAfter(here, { n1: 2_500, n2: 2_500, n3: 2_500 });
  await settled(here, Promise.all(Array.from({ length: 50 }, () => here.client.atomic().put('a', 1).commit())), 100);
  t.like(here.client.metrics(), { attempts: 50, calls: [{ operation: 'write', level: 'QUORUM', succeeded: 50 }] });
  t.true(here.client.breakers.every(({ state }) => state.kind === 'closed'));
});

test('the throttle charges per key up to its burst size, and onCall gets a user key', async (t) => {
  const calls: string[] = [];
  const here = await connected({
    throttle: { ratePerSecond: 1, burst: 3 },
    onCall: ({ name, key }) => void calls.push(`${name} ${key}`),
  });
  await settled(here, here.client.atomic().delete('d').delete('c').delete('b').delete('a').commit());
  t.deepEqual(calls, ['fulcrum transaction a']);
  await fails(t, settled(here, here.client.get('a', { timeoutMs: 500 })), 'THROTTLED');
});

test('transactions accept shared options, unless ignoring them would lose a condition or an expiry', async (t) => {
  const here = await connected();
  const shared = { level: 'QUORUM', allowStale: true, timeoutMs: 1_000 };
  await settled(
    here,
    here.client
      .atomic()
      .put('a', 1, { ...shared, ttlMs: 5 })
      .commit(shared),
  );
  t.is(await settled(here, here.client.transaction(rewrite, shared)), 'done');
  t.deepEqual(await here.client.snapshot([], shared), []);
  for (const wrong of [{ ttlMs: 5 }, { expect: 'absent' }, { attempts: 0 }, { timeout: 1 }])
    await fails(t, here.client.transaction(rewrite, { ...shared, ...wrong }), 'INVALID_ARGUMENT');
});

test('a session refuses transactions and names the alternative', async (t) => {
  const session = (await connected()).client.session();
  t.throws(() => session.atomic(undefined as never), { message: /sessions do not .* client\.atomic/ });
  await t.throwsAsync(session.transaction(rewrite as never), { message: /client\.transaction/ });
  await t.throwsAsync(session.snapshot(['a'] as never), { message: /client\.snapshot/ });
});
