/** Transactions that increment or keep an expiry, under faults (docs/protocol.md rules T1 and 26c). */
import test from 'ava';
import { check, renderVerdicts } from '../../../chaos/check.js';
import { parseHistory, serializeHistory, type HistoryEvent } from '../../../chaos/history.js';
import { recordHistory } from '../../../chaos/record-history.js';
import type { Client, Transaction } from '../../../src/index.js';
import { valuesOf } from '../../integration/calls/transaction-cases.js';
import { scenario, upTo } from './contention-setup.js';
import { SdkSimulation } from './sdk-simulation.js';

scenario(
  'a refusal has the code of a plain increment, its key and its reason, also in a replay',
  async (t, simulation) => {
    const db = await simulation.connect();
    for (const [start, incrementFailure, code] of [
      [-5, 'below-min', 'CONDITION_FAILED'],
      [5, 'above-max', 'CONDITION_FAILED'],
      ['text', 'not-integer', 'INVALID_ARGUMENT'],
      [Number.MAX_SAFE_INTEGER, 'overflow', 'INVALID_ARGUMENT'],
    ] as const) {
      const [bounds, expected] = [
        { min: 0, max: 5 },
        { code, key: 'n', incrementFailure, definite: true },
      ];
      const atomic = () => db.atomic().put('a', 1).increment('n', 1, bounds);
      await db.put('n', start);
      t.like(await t.throwsAsync(db.increment('n', 1, bounds)), expected);
      const unchecked = await t.throwsAsync(atomic().check('n', 'absent').commit());
      t.like(unchecked, { code: 'CONDITION_FAILED', key: 'n', incrementFailure: undefined });
      t.like(await t.throwsAsync(atomic().commit({ opId: incrementFailure }), { message: /"n"/ }), expected);
      await db.put('n', 0);
      const repeat = await t.throwsAsync(atomic().commit({ opId: incrementFailure }));
      t.like(repeat, { ...expected, receipt: { replayed: true } });
      t.like(await db.resolveTransaction(incrementFailure), { outcome: 'notApplied' });
      t.deepEqual(await valuesOf(db, 'a', 'n'), [undefined, 0]);
    }
  },
);

scenario(
  'a refusal that depends on a stale check or on its own commit does not reach the caller',
  async (t, simulation) => {
    const db = await simulation.connect();
    await db.put('source', 0);
    const stale = await db.get('source');
    const copy = () => db.atomic().put('n', stale.value).increment('n', -1, { min: 0 });
    t.like(await t.throwsAsync(copy().check('source', stale).commit()), { incrementFailure: 'below-min' });
    await db.atomic().put('source', 5).commit({ opId: 'used' });
    t.like(await t.throwsAsync(copy().check('source', stale).commit()), { key: 'source', incrementFailure: undefined });
    await t.throwsAsync(copy().commit({ opId: 'used' }), { code: 'OP_MISMATCH' });

    const grow = async (tx: Transaction): Promise<void> => {
      const keys = (await tx.get('a')).found ? ['a', 'b'] : ['a'];
      for (const key of keys) tx.put(key, Buffer.alloc(600_000));
    };
    await db.transaction(grow, { opId: 'grow' });
    await t.notThrowsAsync(db.transaction(grow, { opId: 'grow' }));
    await t.throwsAsync(db.transaction(grow), { code: 'INVALID_ARGUMENT', message: /bytes together/ });
  },
);

scenario('a refusal with checks arrives although other clients keep changing the counter', async (t, simulation) => {
  const [db, other] = [await simulation.connect(), await simulation.connect()];
  const state = { isOver: false };
  const adding = upTo(4).map(async () => {
    while (!state.isOver) await other.increment('n');
  });
  const buy = (counter: string, order: number) =>
    db
      .atomic()
      .check('closed', 'absent')
      .check('order', 'absent')
      .put('order', order)
      .increment(counter, -1e9, { min: 0 })
      .commit();
  const orders = ['n', 'never written'].flatMap((counter) =>
    upTo(10).map((order) => t.throwsAsync(buy(counter, order))),
  );
  for (const error of await Promise.all(orders)) t.like(error, { incrementFailure: 'below-min' }, error.message);
  state.isOver = true;
  await Promise.all(adding);
});

scenario('both writes keep the expiry of a live value, and ignore an expired one', async (t, simulation) => {
  const db = await simulation.connect();
  const commit = () => db.atomic().put('hold', 2, { keepExpiry: true }).increment('n', 1, { ttlMs: 9_000 }).commit();
  await db.atomic().put('hold', 1, { ttlMs: 500 }).put('n', '5', { ttlMs: 500 }).commit();
  const { expiresAtMs } = await db.get('hold');
  await commit();
  t.like(await db.snapshot(['hold', 'n']), [
    { value: 2, expiresAtMs },
    { value: '6', expiresAtMs },
  ]);
  await simulation.sleep(500);
  t.deepEqual((await commit()).counters, { n: 1 });
  await simulation.sleep(9_100);
  t.deepEqual(await valuesOf(db, 'hold', 'n'), [2, undefined]);
});

for (const seed of upTo(2))
  test.serial(`a recorded history with lost messages is valid, unless a sum is changed (seed ${seed})`, (t) =>
    new SdkSimulation(seed).run(async (simulation) => {
      const { random } = simulation;
      const into: HistoryEvent[] = [];
      const calls: ((db: Client, n: number) => Promise<unknown>)[] = [
        (db) => db.snapshot(['a', 'b']),
        (db) => db.get('a', { level: 'ONE' }),
        (db) => db.increment('a'),
        (db) => db.atomic().increment('a', -2, { min: 0 }).increment('b', 2, { ttlMs: 300 }).commit(),
        (db, n) =>
          db
            .atomic()
            .increment('a', 1, { max: 4 })
            .commit({ opId: `shared-${n % 8}` }),
        (db, n) => db.atomic().put('b', n, { keepExpiry: true }).commit(),
        (db) =>
          db.transaction(async (tx) =>
            (await tx.get('b')).found ? tx.delete('b') : tx.increment('a', -1, { min: 0 }),
          ),
      ];
      const work = async (): Promise<void> => {
        const link = (): number => (random.chance(0.06) ? Infinity : random.around(20));
        const db = recordHistory(await simulation.connect(link, { timeoutMs: 1_500 }), { into });
        for (const n of upTo(30))
          await random
            .pick(calls)(db, n)
            .catch(() => undefined);
      };
      await Promise.all([work(), work(), work()]);
      await recordHistory(await simulation.connect(), { into })
        .atomic()
        .increment('a')
        .commit();
      const result = check(parseHistory(serializeHistory(into)), { replicas: 3 });
      t.is(result.verdict, 'valid', renderVerdicts(result));
      t.true(into.some(({ outOfBounds }) => outOfBounds));
      const last = into.at(-1)!;
      t.is(check(into.with(-1, { ...last, items: [{ ...last.items![0]!, value: '(999)' }] })).verdict, 'invalid');
    }),
  );
