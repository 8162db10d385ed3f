/** Single-key conformance cases: levels, receipts, conditions, idempotency, expiry and sessions. */
import { isDeepStrictEqual } from 'node:util';
import { waitUntil } from '../../../cluster/processes/wait.js';
import type { Level } from '../../../src/index.js';
import { refusal } from '../calls/client-helpers.js';
import { matchesTtl } from '../expiry-time.js';
import type { Cases } from './cases.js';

const WAIT_MS = 60_000;
const QUORUM = { level: 'QUORUM' } as const;
const HOUR_MS = 3_600_000;
const MIB = 1_048_576;

/** The guarantees that a receipt may report at each level. */
const ALLOWED_GUARANTEES: Readonly<Record<Level, readonly string[]>> = {
  ONE: ['eventual'],
  QUORUM: ['quorum', 'linearizable'],
  ALL: ['quorum', 'linearizable'],
};

export const keyCalls: Cases = {
  'put, get and delete work at every level, and receipts do not overstate the guarantee': async (t, connect) => {
    const db = await connect(t);
    for (const level of ['ONE', 'QUORUM', 'ALL'] as const) {
      const key = `levels/${level}`;
      const value = { text: 'ä', bytes: new Uint8Array([0, 255]), at: new Date(7), many: new Map([[1n, [null]]]) };
      const put = await db.put(key, value, { level });
      t.true(await waitUntil(async () => (await db.get(key, { level })).found, WAIT_MS));
      const read = await db.get(key, { level });
      t.deepEqual(read.value, value);
      t.is(read.version, put.version);
      const gone = await db.delete(key, { level });
      for (const { receipt } of [put, read, gone]) {
        t.is(receipt.level, level);
        t.true(
          ALLOWED_GUARANTEES[level].includes(receipt.guarantee),
          `${receipt.operation} at ${level}: ${receipt.guarantee}`,
        );
        t.true(receipt.acks >= receipt.required && receipt.coordinator !== '');
      }
      t.true(await waitUntil(async () => !(await db.get(key, { level })).found, WAIT_MS));
    }
  },

  'exactly one concurrent create wins, and the others report its version': async (t, connect) => {
    const clients = [await connect(t), await connect(t)];
    const creates = await Promise.allSettled(
      Array.from({ length: 12 }, (_, index) => clients[index % 2]!.create('seat', index, { timeoutMs: 30_000 })),
    );
    const winners = creates.flatMap((one, index) => (one.status === 'fulfilled' ? [{ index, ...one.value }] : []));
    t.is(winners.length, 1);
    t.like(winners[0]!.receipt, { level: 'QUORUM', guarantee: 'linearizable' });
    for (const one of creates)
      if (one.status === 'rejected')
        t.like(one.reason, { code: 'CONDITION_FAILED', currentVersion: winners[0]!.version });
    t.is((await clients[1]!.get('seat', QUORUM)).value, winners[0]!.index);
  },

  'compare-and-set and delete check the version, including one from a plain put': async (t, connect) => {
    const db = await connect(t);
    const one = await db.put('cas', 'one', QUORUM);
    const two = await db.compareAndSet('cas', 'two', { expect: one.version });
    t.true(two.existed);
    const stale = await refusal(db.compareAndSet('cas', 'three', { expect: one.version }));
    t.like(stale, { code: 'CONDITION_FAILED', definite: true, currentVersion: two.version });
    t.is((await refusal(db.delete('cas', { expect: one.version }))).code, 'CONDITION_FAILED');
    t.is((await db.get('cas', QUORUM)).value, 'two');
    t.true((await db.delete('cas', { expect: two.version })).existed);
    t.is((await refusal(db.delete('cas', { expect: two.version }))).currentVersion, 'absent');
    t.false((await db.compareAndSet('cas', 'again', { expect: 'absent' })).existed);
    // Plain and conditional writes must apply in the order in which they were issued.
    await db.put('cas', 'plain', QUORUM);
    t.is((await db.get('cas', QUORUM)).value, 'plain');
    t.is((await db.update('cas', (value) => `${String(value)} and decided`)).value, 'plain and decided');
    t.is((await db.get('cas', QUORUM)).value, 'plain and decided');
  },

  'concurrent increments of one key are neither lost nor duplicated': async (t, connect) => {
    const clients = [await connect(t), await connect(t)];
    const step = (n: number | undefined): number => (n ?? 0) + 1;
    await Promise.all(
      Array.from({ length: 20 }, (_, index) =>
        clients[index % 2]!.update<number>('count', step, { attempts: 1_000, timeoutMs: 30_000 }),
      ),
    );
    t.is((await clients[0]!.get('count', QUORUM)).value, 20);
  },

  'an update with an opId applies once despite a conflict and a duplicate': async (t, connect) => {
    const [here, there, options] = [await connect(t), await connect(t), { opId: 'credit-1', timeoutMs: 30_000 }];
    const credit = async (n = 0): Promise<number> => {
      if (n === 0) await there.create('credit', 10);
      return n + 1;
    };
    const { version } = await here.update('credit', credit, options);
    t.like(await there.update('credit', credit, options), { value: 11, version, receipt: { replayed: true } });
    t.like(await there.resolve('credit', options.opId, { timeoutMs: 30_000 }), { outcome: 'applied', version });
    t.is((await there.get('credit', QUORUM)).value, 11);
  },

  'a write with an idempotency key applies once, and any client can replay its outcome': async (t, connect) => {
    const [here, there] = [await connect(t), await connect(t)];
    const first = await here.put('order', 'paid', { opId: 'order-1' });
    t.false(first.existed);
    await here.put('order', 'shipped', QUORUM);
    const again = await there.put('order', 'paid', { opId: 'order-1' });
    t.deepEqual([again.version, again.existed, again.receipt.replayed], [first.version, false, true]);
    t.is((await there.get('order', QUORUM)).value, 'shipped');
    for (const other of [
      there.put('order', 'free', { opId: 'order-1' }),
      there.put('other', 'paid', { opId: 'order-1' }),
    ])
      t.like(await refusal(other), { code: 'OP_MISMATCH', definite: true });

    t.is((await refusal(here.create('order', 'late', { opId: 'late' }))).code, 'CONDITION_FAILED');
    await here.delete('order', QUORUM);
    t.is((await refusal(there.create('order', 'late', { opId: 'late' }))).code, 'CONDITION_FAILED');
  },

  'putMany applies each entry once under a shared opId, and refuses expired entries': async (t, connect) => {
    const [here, there] = [await connect(t), await connect(t)];
    const rows = ['a', 'b', 'c'].map((name) => ({ key: `shared/${name}`, value: 'old', opId: 'shared-1' }));
    const keys = rows.map(({ key }) => key);
    const values = async (): Promise<unknown[]> => (await here.getMany(keys, QUORUM)).map(({ result }) => result.value);
    await here.putMany(rows);
    t.deepEqual(await values(), ['old', 'old', 'old']);
    for (const key of keys) await here.put(key, 'new', QUORUM);
    for (const repeat of [rows.toReversed(), rows.slice(2)])
      for (const { result } of await there.putMany(repeat)) t.true(result.receipt.replayed);
    await t.throwsAsync(here.putMany([{ key: keys[0]!, value: 'expired', ttlMs: -2 }]), { code: 'INVALID_ARGUMENT' });
    t.deepEqual(await values(), ['new', 'new', 'new']);
  },

  'resolve reports the outcome of a write and blocks one that was not applied': async (t, connect) => {
    const db = await connect(t);
    const { version } = await db.put('lost', 1, { opId: 'lost-1' });
    t.like(await db.resolve('lost', 'lost-1'), { outcome: 'applied', version });
    t.is((await db.resolve('lost', 'lost-2')).outcome, 'notApplied');
    t.is((await refusal(db.put('lost', 2, { opId: 'lost-2' }))).code, 'OP_MISMATCH');
    t.is((await db.get('lost', QUORUM)).value, 1);
  },

  'update keeps the expiry time, and an expired key can be created again': async (t, connect) => {
    const db = await connect(t);
    const startedMs = Date.now();
    await db.put('visits', 1, { ttlMs: HOUR_MS, ...QUORUM });
    await db.create('kept', 1, { ttlMs: HOUR_MS });
    const { expiresAtMs } = await db.get('visits', QUORUM);
    t.true(matchesTtl(expiresAtMs, HOUR_MS, startedMs));
    const next = (n: number | undefined): number => (n ?? 0) + 1;
    t.is((await db.update('visits', next)).value, 2);
    t.is((await db.update('kept', next, { ttlMs: Infinity })).value, 2);
    t.like(await db.get('visits', QUORUM), { value: 2, expiresAtMs });
    t.like(await db.get('kept', QUORUM), { value: 2, expiresAtMs: undefined });
    await db.update('visits', next, { ttlMs: 200 });
    t.true(await waitUntil(async () => !(await db.get('visits', QUORUM)).found, WAIT_MS));
    t.false((await db.create('visits', 'again')).existed);
    t.is((await db.get('visits', QUORUM)).expiresAtMs, undefined);
  },

  'values are limited to exactly 1 MiB, and knownVersion omits an unchanged value': async (t, connect) => {
    const db = await connect(t, { attemptTimeoutMs: 10_000, timeoutMs: 30_000 });
    const value = Buffer.alloc(MIB, 7);
    const { version } = await db.put('large', value, QUORUM);
    // Avoid t.deepEqual, which needs seconds and gigabytes of memory to compare 1 MiB.
    t.true(isDeepStrictEqual((await db.get('large', QUORUM)).value, value));
    t.like(await db.get('large', { ...QUORUM, knownVersion: version }), {
      found: true,
      unchanged: true,
      value: undefined,
    });
    t.like(await refusal(db.put('large', Buffer.alloc(MIB + 1))), { code: 'INVALID_ARGUMENT', definite: true });
  },

  'a session reads its own writes, even when resumed on another client': async (t, connect) => {
    const [here, there] = [await connect(t), await connect(t)];
    const session = here.session();
    for (let turn = 0; turn < 10; turn += 1) {
      await session.put('basket', turn, { level: 'ONE' });
      t.is((await session.get('basket', { level: 'ONE' })).value, turn);
      t.is((await there.session(session.token).get('basket', { level: 'ONE' })).value, turn);
    }
    await session.delete('basket', { level: 'ONE' });
    t.false((await there.session(session.token).get('basket', { level: 'ONE' })).found);
  },

  'a lock has one holder at a time, and its fencing token increases': async (t, connect) => {
    const [here, there] = [await connect(t), await connect(t)];
    const first = await here.lock('job');
    t.is((await refusal(there.lock('job', { waitMs: 300 }))).code, 'TIMEOUT');
    await first.release();
    const second = await there.lock('job');
    t.true(second.token > first.token);
    await second.release();
  },

  'invalid arguments, aborts and a closed client cause definite errors and no events': async (t, connect) => {
    const db = await connect(t);
    const heard: unknown[] = [];
    db.onEvent((event) => heard.push(event));
    for (const call of [db.get(''), db.put('a', 1, { ttlMs: 0.5 }), db.create('a', 1, { level: 'ONE' })])
      t.like(await refusal(call), { code: 'INVALID_ARGUMENT', definite: true });
    t.like(await refusal(db.put('a', 1, { signal: AbortSignal.abort() })), { code: 'ABORTED', definite: true });
    await db.close();
    t.like(await refusal(db.put('a', 1)), { code: 'UNAVAILABLE', definite: true });
    t.deepEqual(heard, []);
  },
};
