/** Increments by real SDK clients against simulated nodes (docs/protocol.md rule 26). */
import test, { type ExecutionContext } from 'ava';
import { check, renderVerdicts } from '../../../chaos/check.js';
import { pairOperations } from '../../../chaos/checkers/operation.js';
import { parseHistory, serializeHistory, type HistoryEvent } from '../../../chaos/history.js';
import { recordHistory } from '../../../chaos/record-history.js';
import type { Client, FulcrumError } from '../../../src/index.js';
import { SdkSimulation } from './sdk-simulation.js';

/** Connects a client that sees only nodes of an older release, so that it falls back to compare-and-set. */
const connectToOlder = (simulation: SdkSimulation): Promise<Client> => simulation.connect(undefined, {}, 10);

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

test('concurrent increments through the fallback have a valid history', (t) =>
  new SdkSimulation().run(async (simulation) => {
    const db = recordHistory(await connectToOlder(simulation));
    await Promise.all([1, 2, 3, 4].map((by) => db.increment('k', by)));
    await db.get('k');
    assertValid(t, db.history);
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

test('an opId applies once across the native path and the fallback, in any order', (t) =>
  new SdkSimulation().run(async (simulation) => {
    const [native, fallback] = [await simulation.connect(), await connectToOlder(simulation)];
    for (const [key, first, second] of [
      ['a', native, fallback],
      ['b', fallback, native],
    ] as const) {
      const options = { opId: key, max: 5, ttlMs: 60_000 };
      const { version } = await first.increment(key, 5, options);
      t.like(await second.increment(key, 5, options), { value: 5, version, receipt: { replayed: true } });
      await t.throwsAsync(second.increment(key, 4, options), { code: 'OP_MISMATCH' });
      t.like(await second.resolve(key, key), { outcome: 'applied', version });
      await first.increment(key, -5);
      const error = await t.throwsAsync(second.increment(key, 5, options), { message: /was applied once/ });
      t.like(error, { code: 'OUTCOME_UNKNOWN', definite: false, retryable: false, operation: key });
      t.like(await second.resolve(key, key), { outcome: 'applied', version });
      t.is((await first.get(key)).value, 0);
    }
    await Promise.all([native, fallback].map((db) => db.increment('c', 5, { opId: 'c' })));
    t.is((await native.get('c')).value, 5);
    await native.update('d', () => 1, { opId: 'd' });
    await t.throwsAsync(native.increment('d', 1, { opId: 'd' }), { code: 'OP_MISMATCH' });
  }));

test('the fallback gives the same answers as the native path', (t) =>
  new SdkSimulation().run(async (simulation) => {
    const answers = async (db: Client, start: unknown): Promise<unknown[]> => {
      await (start === undefined ? db.delete('k') : db.put('k', start));
      const outcome = await db
        .session()
        .increment('k', 70, { min: 0, ttlMs: 60_000 })
        .then(
          ({ value }) => value,
          (error: unknown) => (error as FulcrumError).code,
        );
      const { value, expiresAtMs } = await db.get('k');
      return [outcome, value, expiresAtMs === undefined];
    };
    const [native, fallback] = [await simulation.connect(), await connectToOlder(simulation)];
    for (const start of [undefined, 1, -71, 1.5, '7', '07', 7n, Buffer.from('-7'), null, {}, 2 ** 53 - 1])
      t.deepEqual(await answers(fallback, start), await answers(native, start));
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
