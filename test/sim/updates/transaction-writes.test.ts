/** Increments, `keepExpiry` and collections in `tx` and `atomic()`, against simulated nodes. */
import { SeededRandom } from '../../../chaos/measure/seeded-random.js';
import type { FulcrumError } from '../../../src/core/errors.js';
import type {
  AtomicIncrementOptions,
  AtomicOperation,
  AtomicPutOptions,
  Client,
  StandardSchema,
  Transaction,
} from '../../../src/index.js';
import { fails } from '../../client/client-fixture.js';
import { valuesOf } from '../../integration/calls/transaction-cases.js';
import { scenario, upTo } from './contention-setup.js';

const HOUR_MS = 3_600_000;

function upperCase(isAsync: boolean): StandardSchema<string, string> {
  const check = (value: unknown): { value: string } | { issues: { message: string }[] } =>
    typeof value === 'string' && value !== '' ? { value: value.toUpperCase() } : { issues: [{ message: 'no name' }] };
  return { '~standard': { version: 1, vendor: 'test', validate: isAsync ? async (value) => check(value) : check } };
}

for (const isAsync of [false, true]) {
  scenario(`atomic() uses a collection's prefix and ${isAsync ? 'a' : ''}synchronous schema`, async (t, simulation) => {
    const db = await simulation.connect();
    const seats = db.collection('seat/', upperCase(isAsync));
    const free = await seats.get('B1');
    const operation = db.atomic().put('order', 1);
    operation.collection(seats).check(free.key, free).put(free.key, 'ada').put('B2', 'bob').delete('B2');
    const committed = operation.commit();
    operation.put('late', 1);
    await committed;
    t.deepEqual(await valuesOf(db, 'order', 'seat/B1', 'seat/B2', 'B1', 'late'), [
      1,
      'ADA',
      undefined,
      undefined,
      undefined,
    ]);
    t.like(await fails(t, operation.commit(), 'CONDITION_FAILED'), { key: 'seat/B1' });
    const invalid = async (): Promise<unknown> =>
      db.atomic().put('order', 2).collection(seats).put('B1', '').put('B1', '').delete('B1').commit();
    t.is((await fails(t, invalid(), 'INVALID_ARGUMENT')).issues?.length, 1);
    t.deepEqual(await valuesOf(db, 'order', 'seat/B1'), [1, 'ADA']);
  });
}

scenario("a collection's result is checked with its prefix, or the commit is refused", async (t, simulation) => {
  const db = await simulation.connect();
  const seats = db.collection('seat/');
  await seats.put('A1', 'ada');
  const reads = [
    ...(await Promise.all([seats.get('A1'), seats.get('B1')])),
    ...(await seats.getMany(['A1', 'B1'])).map(({ result }) => result),
    ...(await seats.page()).items,
    ...(await db.transaction((tx) => Promise.all(['A1', 'B1'].map((key) => tx.collection(seats).get(key))))),
  ];
  for await (const item of seats.scan()) reads.push(item);
  t.is(reads.length, 8);
  for (const read of reads) {
    for (const wrong of [db.atomic(), db.atomic().collection(db.collection('row/'))]) {
      const error = await fails(t, wrong.check(read.key, read).put(read.key, 1).commit(), 'INVALID_ARGUMENT');
      t.regex(error.message, /collection's read of "seat\//);
    }
    await db.atomic().check(`seat/${read.key}`, read).collection(seats).check(read.key, read).commit();
  }
  const { items } = await db.page();
  t.is(items.length, 1);
  const edit = db.atomic().check(items[0]!.key, items[0]!).put('seat/A1', 'bob');
  await edit.commit();
  await fails(t, edit.commit(), 'CONDITION_FAILED');
});

scenario('concurrent increments stop at their bound, and no function runs twice', async (t, simulation) => {
  const db = await simulation.connect();
  const stock = db.collection<number>('stock/');
  await stock.put('tea', 5);
  let runs = 0;
  const order = (n: number): Promise<void> =>
    db.transaction((tx) => {
      runs += 1;
      tx.collection(stock).increment('tea', -1, { min: 0 });
      tx.put(`order/${n}`, n);
    });
  for (const result of await Promise.allSettled(upTo(8).map(order)))
    if (result.status === 'rejected')
      t.like(result.reason, {
        code: 'CONDITION_FAILED',
        key: 'stock/tea',
        incrementFailure: 'below-min',
        retryable: false,
      });
  t.deepEqual([runs, await db.count({ prefix: 'order/' }), ...(await valuesOf(db, 'stock/tea'))], [8, 5, 0]);
});

for (const [name, finish] of Object.entries<(tx: Transaction) => unknown>({
  'the node': () => undefined,
  'a get': (tx) => tx.get('balance'),
  'a later put': (tx) => tx.put('balance', 2),
})) {
  scenario(`an increment that ${name} refuses after a stale read runs again`, async (t, simulation) => {
    const [db, other] = [await simulation.connect(), await simulation.connect()];
    await db.atomic().put('balance', 5).put('price', 9).commit();
    await db.transaction(async (tx) => {
      const { value: price = 0 } = await tx.get<number>('price');
      if (price === 9) await other.put('price', 3);
      tx.increment('balance', -price, { min: 0 });
      await finish(tx);
    });
    t.deepEqual(await valuesOf(db, 'balance'), [2]);
  });
}

scenario('a commit returns every sum, and a get sees the increments before it', async (t, simulation) => {
  const db = await simulation.connect();
  const operation = db
    .atomic()
    .put('a', 5)
    .increment('a')
    .put('b', 1)
    .collection(db.collection('c/'))
    .increment('d', 3);
  t.deepEqual((await operation.commit({ opId: 'once' })).counters, { a: 6, 'c/d': 3 });
  t.is((await operation.commit({ opId: 'once' })).counters, undefined);
  const reads = await db.transaction((tx) =>
    Promise.all(
      upTo(3).map(() => {
        const read = tx.get('a');
        tx.increment('a');
        return read;
      }),
    ),
  );
  t.deepEqual([...reads.map(({ value }) => value), ...(await valuesOf(db, 'a'))], [6, 7, 8, 9]);
});

scenario('invalid increments and options are refused', async (t, simulation) => {
  const db = await simulation.connect();
  await db.put('name', 'ada');
  const cases: [RegExp, (target: Transaction | AtomicOperation) => unknown][] = [
    [/by must be a whole number/, (target) => target.increment('a', 0.5)],
    [/must not exceed max/, (target) => target.increment('a', 1, { min: 2, max: 1 })],
    [/ttlMs must be/, (target) => target.increment('a', 1, { ttlMs: -1 })],
    [/Pass opId to commit/, (target) => target.increment('a', 1, { opId: 'x' } as never)],
    [/not an integer/, (target) => target.increment('name')],
    [/not an integer/, (target) => [target.put('a', 'x'), target.increment('a')]],
    [/contradict/, (target) => target.put('a', 1, { ttlMs: 5, keepExpiry: true })],
    [/true or false/, (target) => target.put('a', 1, { keepExpiry: 'no' as never })],
    [/at most 100 keys/, (target) => upTo(101).map((n) => target.increment(`${n}`))],
    [/client\.collection/, (target) => (target as Transaction).collection('seat/' as never)],
  ];
  for (const [message, write] of cases) {
    await t.throwsAsync(db.transaction(write), { code: 'INVALID_ARGUMENT', message });
    await t.throwsAsync(atomically(db, write), { code: 'INVALID_ARGUMENT', message });
  }
  t.is(await db.count(), 1);
});

async function atomically(db: Client, write: (operation: AtomicOperation) => unknown): Promise<void> {
  const operation = db.atomic();
  write(operation);
  await operation.commit();
}

type Step =
  | { readonly kind: 'delete' }
  | { readonly kind: 'put'; readonly value: number; readonly options: AtomicPutOptions }
  | { readonly kind: 'increment'; readonly value: number; readonly options: AtomicIncrementOptions };

function drawStep(random: SeededRandom): Step {
  const [choice, value] = [random.below(8), random.below(7) - 3];
  const sometimes = (option: number): number | undefined => (random.below(3) === 0 ? option : undefined);
  const ttlMs = sometimes((2 + random.below(5)) * HOUR_MS);
  if (choice === 0) return { kind: 'delete' };
  if (choice < 4) return { kind: 'put', value, options: choice === 1 ? { ttlMs } : { keepExpiry: true } };
  return { kind: 'increment', value, options: { ttlMs, min: sometimes(-1), max: sometimes(2) } };
}

function buffer(target: Transaction | AtomicOperation, steps: readonly Step[]): void {
  for (const step of steps) {
    if (step.kind === 'delete') target.delete('k');
    else target[step.kind]('k', step.value, step.options);
  }
}

async function oneByOne(db: Client, steps: readonly Step[]): Promise<void> {
  for (const step of steps) {
    const { found, version } = await db.get('k');
    if (step.kind === 'delete') await db.delete('k');
    else if (step.kind === 'increment') await db.increment('k', step.value, step.options);
    else await db.compareAndSet('k', step.value, { ...step.options, expect: found ? version : 'absent' });
  }
}

scenario('random writes to one key have the effect of the same single-key calls', async (t, simulation) => {
  const [db, random] = [await simulation.connect(), new SeededRandom(1)];
  await db.put('clock', 0, { ttlMs: HOUR_MS });
  const startMs = (await db.get('clock')).expiresAtMs! - HOUR_MS;
  for (const round of upTo(120)) {
    const steps = upTo(1 + random.below(4)).map(() => drawStep(random));
    const effectOf = async (run: () => Promise<void>): Promise<string> => {
      await (round % 2 === 0 ? db.delete('k') : db.put('k', 1, { ttlMs: HOUR_MS }));
      const error = await run().then(
        () => undefined,
        (cause: unknown) => cause as FulcrumError,
      );
      if (error !== undefined) return `${error.code} ${/below min|above max|combined/.exec(error.message)![0]}`;
      const { value, expiresAtMs = Infinity } = await db.get('k');
      return `${String(value)} for ${Math.round((expiresAtMs - startMs) / HOUR_MS)} h`;
    };
    const expected = await effectOf(() => oneByOne(db, steps));
    t.is(await effectOf(() => db.transaction((tx) => buffer(tx, steps))), expected, JSON.stringify(steps));
    const atomic = await effectOf(() => atomically(db, (operation) => buffer(operation, steps)));
    const mayNeedRead = steps
      .slice(0, -1)
      .some((step) => step.kind === 'increment' && Object.values(step.options).some(Boolean));
    if (!mayNeedRead || atomic !== 'INVALID_ARGUMENT combined') t.is(atomic, expected, JSON.stringify(steps));
  }
});
