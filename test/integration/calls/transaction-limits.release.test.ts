/** Transactions at their limits, under contention, with other features, and under the other policies. */
import test from 'ava';
import type { Transaction } from '../../../src/index.js';
import { until } from '../../until.js';
import type { Connect } from '../engines/cases.js';
import { clientOf, sharedChaosCluster } from '../shared-cluster.js';
import { refusal, untilAnswered } from './client-helpers.js';
import { add, newKeys, PATIENT, transactionCases, valuesOf } from './transaction-cases.js';

const MIB = 1024 * 1024;
const range = (length: number): number[] => Array.from({ length }, (_, index) => index);
let cluster: Awaited<ReturnType<typeof sharedChaosCluster>>;
const connect: Connect = (t, options) => clientOf(t, cluster, { ...PATIENT, ...options });

const policyWarnings: string[] = [];
process.on('warning', (warning) => {
  if ('code' in warning && warning.code === 'FULCRUM_TRANSACTION_POLICY') policyWarnings.push(warning.message);
});

test.before(async () => {
  cluster = await sharedChaosCluster();
});

test.serial('each put has its own TTL, and an expired key counts as absent', async (t) => {
  const [db, { a, b, c }] = [await connect(t), newKeys()];
  await db.put(c, 0, { ttlMs: 600_000 });
  await db.atomic().put(a, 1, { ttlMs: 100 }).put(c, 3).commit();
  await db.transaction((tx) => tx.put(b, 2, { ttlMs: 600_000 }));
  await until(async () => (await valuesOf(db, a))[0] === undefined);
  t.deepEqual(
    (await db.snapshot([b, c])).map(({ expiresAtMs }) => typeof expiresAtMs),
    ['number', 'undefined'],
  );
  t.is(await db.transaction((tx) => add(tx, a, 5)), 5);
});

test.serial('100 keys of 1 KiB are accepted, and 101 keys are refused', async (t) => {
  const [db, { prefix, a, opId }] = [await connect(t), newKeys()];
  const keys = range(100).map((at) => `${prefix}${at}`.padEnd(1_024, '.'));
  const addTo = (all: string[]) => (tx: Transaction) => Promise.all(all.map((key, at) => add(tx, key, at)));
  const tooMany = { code: 'INVALID_ARGUMENT', message: /at most 100 keys/ };
  await t.throwsAsync(db.transaction(addTo(keys), { opId }), { ...tooMany, message: /a stored result/ });
  await db.transaction((tx) => addTo(keys)(tx).then(() => undefined), { opId });
  await t.throwsAsync(db.transaction(addTo([...keys, a])), tooMany);
  await t.throwsAsync(db.snapshot([...keys, a]), tooMany);
  t.throws(() => [...keys, a].reduce((atomic, key) => atomic.delete(key), db.atomic()), tooMany);
  t.deepEqual(await valuesOf(db, ...keys), range(100));
});

test.serial('1 MiB replaces a value of 1 MiB, and a larger commit or snapshot is refused', async (t) => {
  const [db, { a, b, opId }] = [await connect(t), newKeys()];
  const large = Buffer.alloc(MIB, 2);
  await db.put(a, Buffer.alloc(MIB, 1));
  await db.atomic().put(a, large).commit({ opId });
  t.true(large.equals((await db.snapshot<Buffer>([a, b]))[0].value!));
  const tooLarge = { code: 'INVALID_ARGUMENT', message: /at most 1048576 bytes together/ };
  await t.throwsAsync(db.atomic().put(a, large).put(b, Buffer.alloc(1)).commit(), tooLarge);
  await db.create(b, Buffer.alloc(1));
  await t.throwsAsync(db.snapshot([a, b]), tooLarge);
});

test.serial('a check takes the result of any read, and explains versions that cannot match', async (t) => {
  const [db, { a, b, c }] = [await connect(t), newKeys()];
  await db.atomic().put(a, 1).put(b, 1).commit();
  const { version } = await db.delete(b);
  await t.throwsAsync(db.atomic().check(b, version).commit(), { message: /that of a deletion: check for "absent"/ });
  t.throws(() => db.atomic().check(c, undefined as never), { message: /pass the whole result/ });
  const atomic = db.atomic().put(c, 1);
  for (const key of [a, b, c]) atomic.check(key, await db.get(key));
  await atomic.commit();
  t.like(await refusal(atomic.commit()), { key: c });
});

test.serial('the opId of a commit repeats its first outcome, and fits no other write', async (t) => {
  const [db, other, { a, b, opId }] = [await connect(t), await connect(t), newKeys()];
  t.false((await db.atomic().check(a, 'absent').put(a, 1).commit({ opId })).receipt.replayed);
  t.true((await other.atomic().put(a, 1).check(a, 'absent').commit({ opId })).receipt.replayed);
  const mismatch = { code: 'OP_MISMATCH' };
  await t.throwsAsync(db.atomic().put(a, 2).commit({ opId }), mismatch);
  await t.throwsAsync(db.put(a, 2, { opId }), mismatch);
  await t.throwsAsync(
    db.transaction((tx) => tx.put(a, 2), { opId }),
    mismatch,
  );
  const failing = db.atomic().check(a, 'absent').put(b, 1);
  t.like(await refusal(failing.commit({ opId: 'failed' })), { key: a });
  await db.delete(a);
  t.like(await refusal(failing.commit({ opId: 'failed' })), { key: a });
  t.like(await other.resolveTransaction('fenced'), { outcome: 'notApplied' });
  await t.throwsAsync(
    db.transaction((tx) => tx.put(b, 1), { opId: 'fenced' }),
    mismatch,
  );
  t.deepEqual(await valuesOf(db, a, b), [undefined, undefined]);
});

for (const count of [1, 5]) {
  test.serial(`50 concurrent transactions on one key succeed (clients: ${count})`, async (t) => {
    const [clients, { a, prefix }] = [await Promise.all(range(count).map(() => connect(t))), newKeys()];
    const order = (at: number): Promise<number> =>
      clients[at % count]!.transaction((tx) => {
        tx.put(`${prefix}order/${at}`, at);
        return add(tx, a, 1);
      });
    t.is(new Set(await Promise.all(range(50).map(order))).size, 50);
    t.deepEqual(await valuesOf(clients[0]!, a), [50]);
    t.true(clients.every(({ breakers }) => breakers.every(({ state }) => state.kind === 'closed')));
  });
}

test.serial('a watch reports committed values only', async (t) => {
  const [db, { prefix, a, b, c }] = [await connect(t), newKeys()];
  const { version } = await db.put(a, 'checked', { level: 'ALL' });
  await using watch = db.watch({ prefix });
  await watch.begun;
  await refusal(db.atomic().check('unwatched', version).put(a, 'aborted').put(c, 'aborted').commit());
  await db.snapshot([a, b, c]);
  await db.atomic().check(a, version).check(c, 'absent').put(b, 'committed').commit();
  t.like((await watch.next()).value, { key: b, value: 'committed' });
  await db.atomic().delete(a).put(c, 'last').commit();
  const later = new Map<string, unknown>();
  for await (const { key, value } of watch) if (key !== b && later.set(key, value).size === 2) break;
  t.deepEqual(Object.fromEntries(later), { [a]: undefined, [c]: 'last' });
});

test.serial('a scan right after a commit shows its creations and deletions', async (t) => {
  const [db, { prefix, a }] = [await connect(t), newKeys()];
  for (const at of range(20)) {
    await db
      .atomic()
      .check(a, 'absent')
      .delete(`${prefix}${at - 1}`)
      .put(`${prefix}${at}`, at)
      .commit();
    t.deepEqual(
      (await db.page({ prefix })).items.map(({ value }) => value),
      [at],
    );
  }
});

test.serial('a put at ONE right after a commit replaces the committed value', async (t) => {
  const db = await connect(t);
  for (const { a, b } of range(20).map(newKeys)) {
    await db.atomic().put(a, 'committed').put(b, 'committed').commit();
    await db.put(b, 'later', { level: 'ONE' });
    t.is((await db.get(b, { level: 'ALL' })).value, 'later');
  }
});

test.serial('another client resolves a commit whose reply was lost', async (t) => {
  const [db, other, { a, b }] = [await connect(t, { name: 'app' }), await connect(t), newKeys()];
  t.teardown(() => cluster.heal());
  await cluster.latency('*', 'app', 1_500);
  const error = await refusal(db.atomic().put(a, 1).put(b, 2).commit({ timeoutMs: 1_200 }));
  t.is(error.code, 'OUTCOME_UNKNOWN');
  t.regex(error.message, /resolveTransaction\(error\.operation\)/);
  const { outcome } = await untilAnswered(() => other.resolveTransaction(error.operation!));
  const values = await valuesOf(other, a, b);
  t.deepEqual([outcome, ...values], values[0] === 1 ? ['applied', 1, 2] : ['notApplied', undefined, undefined]);
  t.log(outcome);
  await t.throwsAsync(other.resolve(a, error.operation!), { code: 'INVALID_ARGUMENT' });
});

for (const policy of ['PC/EL', 'PA/EL', 'PA/EC'] as const) {
  test.serial(`transactions work under ${policy}, with one warning`, async (t) => {
    await cluster.changePolicy(policy);
    for (const run of Object.values(transactionCases)) await run(t, connect);
    t.deepEqual(
      policyWarnings.splice(0).map((message) => message.split(',')[0]),
      [`Under ${policy}`],
    );
  });
}
