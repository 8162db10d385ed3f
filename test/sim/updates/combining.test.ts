import { AsyncLocalStorage } from 'node:async_hooks';
import test, { type ExecutionContext } from 'ava';
import type { Client } from '../../../src/client/client.js';
import type { FulcrumError } from '../../../src/core/errors.js';
import { fails } from '../../client/client-fixture.js';
import { append, increment, SdkSimulation } from './sdk-simulation.js';

function scenario(
  title: string,
  body: (t: ExecutionContext, db: Client, simulation: SdkSimulation) => Promise<void>,
): void {
  test.serial(title, (t) =>
    new SdkSimulation().run(async (simulation) => body(t, await simulation.connect(), simulation)),
  );
}

const hang = (): Promise<never> => new Promise(() => undefined);

scenario('5,000 concurrent increments share one write, and each caller gets its own result', async (t, db) => {
  const results = await Promise.all(Array.from({ length: 5_000 }, () => db.update('k', increment)));
  t.true(results.every(({ value, attempts }, index) => value === index + 1 && attempts === 1));
  t.is(new Set(results.map(({ receipt }) => receipt.version)).size, 1);
  t.is(new Set(results.map(({ version }) => version)).size, 5_000);
  t.is((await db.get('k')).value, 5_000);
});

scenario(
  "if updates are combined into one write, only the last update's version passes a later compare-and-set",
  async (t, db) => {
    const [first, last, reader] = await Promise.all([
      db.update('k', increment),
      db.update('k', increment),
      db.update('k', () => undefined),
    ]);
    await fails(t, db.compareAndSet('k', 9, { expect: first.version! }), 'CONDITION_FAILED');
    await fails(t, db.delete('k', { expect: first.version }), 'CONDITION_FAILED');
    t.like(reader, { changed: false, value: 2, version: last.version });
    await db.compareAndSet('k', 9, { expect: last.version! });
  },
);

scenario(
  'an update function that mutates its input, throws or returns an unstorable value does not affect other updates',
  async (t, db) => {
    const [first, , unchanged, , last] = await Promise.all([
      db.update('k', append('a')),
      t.throwsAsync(
        db.update<string[]>('k', (list) => {
          list!.push('thrown');
          throw new RangeError('no');
        }),
        { instanceOf: RangeError },
      ),
      db.update<string[]>('k', (list) => void list!.push('dropped')),
      fails(
        t,
        db.update('k', () => Symbol('x')),
        'INVALID_ARGUMENT',
      ),
      db.update('k', append('b')),
    ]);
    t.deepEqual([first.value, unchanged.value, last.value], [['a'], ['a'], ['a', 'b']]);
  },
);

scenario(
  "an update function's error is not reported if its input value was never committed",
  async (t, db, simulation) => {
    const other = await simulation.connect();
    const take = async (stock = 1): Promise<number> => {
      if (stock > 0) return stock - 1;
      await other.put('k', 10);
      throw new Error('out of stock');
    };
    t.like(await Promise.all([db.update('k', take), db.update('k', take)]), [{ value: 9 }, { value: 8 }]);
  },
);

scenario(
  'slow update functions run once each until the deadline, and the remaining updates fail without effect',
  async (t, db, simulation) => {
    const slow = (n = 0): Promise<number> => simulation.sleep(11).then(() => n + 1);
    const outcomes = await Promise.all(
      Array.from({ length: 600 }, () =>
        db.update('k', slow, { attempts: 1 }).then(
          () => 'ok',
          (error: unknown) => (error as FulcrumError).code,
        ),
      ),
    );
    const done = outcomes.indexOf('TIMEOUT');
    t.deepEqual(new Set(outcomes), new Set(['ok', 'TIMEOUT']));
    t.true(done > 400, `${done} succeeded`);
    t.is((await db.get('k')).value, done);
  },
);

scenario('an update function that hangs times out without failing other updates', async (t, db) => {
  await Promise.all([
    db.update('k', append('a')),
    fails(t, db.update('k', hang), 'TIMEOUT'),
    fails(t, db.update('k', hang), 'TIMEOUT'),
    db.update('k', append('b')),
  ]);
  t.deepEqual((await db.get('k')).value, ['a', 'b']);
});

scenario('a slow update function runs again if the value changed while it was running', async (t, db, simulation) => {
  const slow = db.update<string[]>('k', (list) => simulation.sleep(1_000).then(() => append('slow')(list)));
  await db.update('k', append('urgent'), { timeoutMs: 500 });
  t.like(await slow, { value: ['urgent', 'slow'], attempts: 2 });
});

scenario('an update that is aborted early is excluded from the combined write', async (t, db) => {
  const controller = new AbortController();
  const [, error] = await Promise.all([
    db.update('k', append('a')),
    fails(t, db.update('k', append('aborted'), { signal: controller.signal }), 'ABORTED'),
    db.update<string[]>('k', (list) => {
      controller.abort();
      return append('b')(list);
    }),
  ]);
  t.true(error.definite);
  t.deepEqual((await db.get('k')).value, ['a', 'b']);
});

for (const [late, outcome, value] of [
  ['request', 'notApplied', ['b']],
  ['reply', 'applied', ['a', 'b']],
] as const) {
  scenario(
    `a timeout during a shared write with a late ${late} does not fail the other updates`,
    async (t, db, simulation) => {
      const delays = [600];
      const slow = await simulation.connect(({ kind }, direction) =>
        kind === 'mutate' && direction === late ? (delays.pop() ?? 1) : 1,
      );
      const [error] = await Promise.all([
        fails(t, slow.update('k', append('a'), { timeoutMs: 200 }), 'OUTCOME_UNKNOWN'),
        slow.update('k', append('b')),
      ]);
      await simulation.sleep(1_000);
      t.like(await db.resolve('k', error.operation!), { outcome });
      t.deepEqual((await db.get('k')).value, value);
    },
  );
}

scenario('each update keeps the level and TTL that its options had when it was called', async (t, db, simulation) => {
  const options = { ttlMs: 1_000 };
  const all = [
    db.update('k', increment, { ttlMs: Infinity }),
    db.update('k', increment, options),
    db.update('k', increment),
    db.update('k', increment, { level: 'ALL' }),
  ];
  options.ttlMs = Infinity;
  t.deepEqual(
    (await Promise.all(all)).map(({ receipt }) => receipt.level),
    ['QUORUM', 'QUORUM', 'QUORUM', 'ALL'],
  );
  t.is((await db.get('k')).value, 4);
  await simulation.sleep(2_000);
  t.false((await db.get('k')).found);
});

scenario('each update function runs in the async context of its caller', async (t, db) => {
  const user = new AsyncLocalStorage<string>();
  await Promise.all(
    ['a', 'b', 'c'].map((name) =>
      user.run(name, () => db.update<string[]>('k', (list) => append(user.getStore()!)(list))),
    ),
  );
  user.disable();
  t.deepEqual((await db.get('k')).value, ['a', 'b', 'c']);
});

scenario("updates beyond the client's limit on pending calls are refused", async (t, _, simulation) => {
  const db = await simulation.connect(undefined, { maxInFlight: 1, maxWaiting: 1 });
  await Promise.all([
    db.update('k', increment),
    db.update('k', increment),
    fails(t, db.update('k', increment), 'OVERLOADED'),
  ]);
  t.is((await db.update('k', increment)).value, 3);
});

scenario('close waits for pending updates and refuses new ones', async (t, db) => {
  const pending = Promise.all([db.update('k', increment), db.update('k', increment, { opId: 'x' })]);
  const closed = db.close();
  await fails(t, db.update('k', increment), 'UNAVAILABLE');
  await closed;
  await fails(t, db.get('k'), 'UNAVAILABLE');
  t.like(await pending, [{ value: 1 }, { value: 2 }]);
});

scenario('a collection with an async schema captures keys and options when it is called', async (t, db) => {
  const items = db.collection('c/', {
    '~standard': { version: 1, vendor: 'test', validate: (value) => Promise.resolve({ value }) },
  });
  const [entries, keys, options] = [[{ key: 'a', value: 1 }], ['a', 'b'], { ttlMs: 60_000 }];
  const written = Promise.all([items.putMany(entries, options), items.put('b', 2, options)]);
  entries.length = 0;
  options.ttlMs = -1;
  t.like(await written, [[{ key: 'a', ok: true }], { key: 'b' }]);
  const read = items.getMany(keys);
  keys.reverse();
  t.like(await read, [
    { key: 'a', result: { value: 1 } },
    { key: 'b', result: { value: 2 } },
  ]);
});
