/** Increments by real SDK clients against simulated nodes (docs/protocol.md rule 26). */
import test, { type ExecutionContext } from 'ava';
import { check, renderVerdicts } from '../../../chaos/check.js';
import { pairOperations } from '../../../chaos/checkers/operation.js';
import { parseHistory, serializeHistory, type HistoryEvent } from '../../../chaos/history.js';
import { recordHistory } from '../../../chaos/record-history.js';
import type { Client, FulcrumError } from '../../../src/index.js';
import { SdkSimulation } from './sdk-simulation.js';

function assertValid(t: ExecutionContext, history: readonly HistoryEvent[]): void {
  const result = check(parseHistory(serializeHistory(history)), { replicas: 3 });
  t.is(result.verdict, 'valid', renderVerdicts(result));
}

for (const seed of [1, 2, 3, 4, 5, 6]) {
  test(`increments apply once despite lost messages and crashes (seed ${seed})`, (t) =>
    new SdkSimulation(seed, seed % 2 === 0 ? 'PA/EL' : 'PC/EC').run(async (simulation) => {
      const { random, cluster } = simulation;
      const values: number[] = [];
      let unknown = 0;
      const into: HistoryEvent[] = [];
      const work = async (name: string): Promise<void> => {
        const link = (): number => (random.chance(0.05) ? Infinity : random.around(20));
        const db = recordHistory(await simulation.connect(link), { into });
        for (let call = 0; call < 25; call += 1) {
          await db.increment('n', 1, { opId: random.chance(0.3) ? `${name}${call}` : undefined }).then(
            ({ value }) => values.push(value),
            (error: unknown) => (unknown += (error as FulcrumError).definite ? 0 : 1),
          );
        }
      };
      const crashEach = async (): Promise<void> => {
        for (const node of cluster.nodes) {
          await simulation.sleep(random.around(800));
          node.crash();
          await simulation.sleep(200);
          node.start();
        }
        await simulation.sleep(3_000);
      };
      await Promise.all([work('a'), work('b'), work('c'), crashEach()]);
      const { value: total } = await recordHistory(await simulation.connect(), { into }).increment('n', 0);
      assertValid(t, into);
      t.true(values.length > 30 && values.every((value) => value <= total));
      t.is(new Set(values).size, values.length);
      t.true(total <= values.length + unknown);
    }));
}

for (const [seed, policy] of (['PC/EC', 'PA/EL'] as const).entries()) {
  test(`increments among other writes, expiry and lost replies have a valid history under ${policy}`, (t) =>
    new SdkSimulation(seed, policy).run(async (simulation) => {
      const { random } = simulation;
      const into: HistoryEvent[] = [];
      const timeoutMs = 300;
      const calls: ((db: Client, n: number) => Promise<unknown>)[] = [
        (db) => db.get('n', { level: 'QUORUM', timeoutMs }),
        (db) => db.get('n', { level: 'ONE', timeoutMs }),
        (db) => db.increment('n', 1, { ttlMs: 200, timeoutMs }),
        (db) => db.increment('n', -2, { min: 0, timeoutMs }),
        (db, n) => db.increment('n', 3, { max: 8, opId: `shared-${n % 8}`, timeoutMs }),
        (db, n) => db.put('n', [5, '6', Buffer.from('7'), 'text'][n % 4], { timeoutMs }),
        (db, n) => (n % 2 === 0 ? db.delete('n', { timeoutMs }) : db.increment('n', 1, { timeoutMs })),
      ];
      const work = async (): Promise<void> => {
        const link = (): number => (random.chance(0.08) ? Infinity : random.around(20));
        const db = recordHistory(await simulation.connect(link), { into });
        for (let n = 0; n < 40; n += 1)
          await random
            .pick(calls)(db, n)
            .catch(() => undefined);
      };
      await Promise.all([work(), work(), work()]);
      assertValid(t, into);
      const outcomes = pairOperations(into).flatMap(({ by, outcome }) => (by === undefined ? [] : [outcome]));
      t.deepEqual([...new Set(outcomes)].sort(), ['fail', 'ok', 'unknown']);
    }));
}

test('the recorder keeps the amount, the bounds and the sum, and tolerates arguments that are refused', (t) =>
  new SdkSimulation().run(async (simulation) => {
    const db = recordHistory(await simulation.connect());
    await db.increment('k');
    await db.increment('k', -3, { min: -2, max: Infinity });
    await t.throwsAsync(db.increment('k', 1, { max: -2 }), { code: 'CONDITION_FAILED' });
    await t.throwsAsync(db.increment('k', 0.5, { max: 1 }), { code: 'INVALID_ARGUMENT' });
    t.like(pairOperations(db.history), [
      { by: 1, value: '(1)' },
      { by: -3, min: -2, max: undefined, value: '(-2)' },
      { by: 1, max: -2, outcome: 'fail' },
    ]);
    assertValid(t, db.history);
    for (const wrong of [
      db.history.with(2, { ...db.history[2]!, by: -2 }),
      db.history.with(4, { ...db.history[4]!, max: 0 }),
    ])
      t.is(check(wrong).verdict, 'invalid');
  }));

test('a burst of increments takes one round each and stops exactly at the bound', (t) =>
  new SdkSimulation().run(async (simulation) => {
    const db = await simulation.connect();
    await db.put('stock', 150);
    const calls = await Promise.allSettled(Array.from({ length: 200 }, () => db.increment('stock', -1, { min: 0 })));
    const outcomes = calls.map((call) =>
      call.status === 'fulfilled' ? call.value.receipt.rounds : (call.reason as FulcrumError).code,
    );
    t.is(outcomes.filter((outcome) => outcome === 1).length, 150);
    t.is(outcomes.filter((outcome) => outcome === 'CONDITION_FAILED').length, 50);
  }));

test('an increment with an opId is replayed with its value, and no other write can use that opId', (t) =>
  new SdkSimulation().run(async (simulation) => {
    const [first, second] = [await simulation.connect(), await simulation.connect()];
    const options = { opId: 'a', max: 5, ttlMs: 60_000 };
    const { version } = await first.increment('a', 5, options);
    await first.increment('a', -5);
    t.like(await second.increment('a', 5, options), { value: 5, version, receipt: { replayed: true } });
    await t.throwsAsync(second.increment('a', 4, options), { code: 'OP_MISMATCH' });
    t.like(await second.resolve('a', 'a'), { outcome: 'applied', version });
    t.is((await first.get('a')).value, 0);
    await first.update('d', () => 1, { opId: 'd' });
    await t.throwsAsync(first.increment('d', 1, { opId: 'd' }), { code: 'OP_MISMATCH' });
  }));

test('a recorded history is valid when increments return a counter to earlier values', (t) =>
  new SdkSimulation().run(async (simulation) => {
    const db = recordHistory(await simulation.connect());
    await db.put('k', 1);
    await t.throwsAsync(db.create('k', 2));
    for (const by of [1, -1, 1]) {
      await db.increment('k', by);
      await db.get('k');
    }
    await t.throwsAsync(db.increment('k', 1, { max: 0 }));
    await db.delete('k');
    await db.session().increment('k');
    await db.get('k');
    const result = check(db.history, { replicas: 3 });
    t.like(result, { verdict: 'valid', operations: 12 }, renderVerdicts(result));
    const [stale] = db.history.filter(({ type, kind }) => type === 'ok' && kind === 'get');
    t.is(check(db.history.with(-1, { ...stale!, time: db.history.at(-1)!.time })).verdict, 'invalid');
  }));
