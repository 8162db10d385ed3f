/** After a conflict, the INCR family uses the cluster's increment. Its results must equal those of compare-and-set. */
import test from 'ava';
import { fc } from '../../property-testing.js';
import type { MemoryStore } from './memory-store.js';
import { startTestEndpoint, type TestEndpoint } from './redis-rig.js';

const SAFE = BigInt(Number.MAX_SAFE_INTEGER);

/** Makes the next `times` conditional writes conflict with a write that changes only the version. */
function contend(store: MemoryStore, times = Infinity, expiresAtMs?: number): void {
  let left = times;
  store.interfere = (key) => {
    if (left-- > 0 && store.valueOf(key) !== undefined) store.store(key, store.valueOf(key), expiresAtMs);
  };
}

test('the INCR family succeeds although every compare-and-set conflicts', async (t) => {
  const { redis, store } = await startTestEndpoint(t);
  store.store('number', 10);
  store.store('bytes', Buffer.from('10'));
  contend(store);
  for (const key of ['number', 'bytes']) {
    const lines = [`INCR ${key}`, `DECRBY ${key} 20`, `DECR ${key}`, `INCRBY ${key} 3`, `INCRBYFLOAT ${key} 2`];
    t.deepEqual(await Promise.all(lines.map((line) => redis.say(line))), [11, -9, -10, -7, '-5']);
  }
  t.deepEqual([store.valueOf('number'), store.valueOf('bytes')], [-5, Buffer.from('-5')]);
});

const integers = fc
  .tuple(fc.constantFrom(0n, 0n, 0n, 0n, 2n ** 31n, SAFE, -SAFE, 2n ** 63n, -(2n ** 63n)), fc.bigInt(-3n, 3n))
  .map(([base, offset]) => base + offset);
const values = fc.oneof(
  { weight: 3, arbitrary: integers.map(Number) },
  { weight: 3, arbitrary: integers.map((integer) => Buffer.from(String(integer))) },
  integers.map(String),
  integers,
  fc.constantFrom(undefined, 1.5, -0, { a: 1 }, ...['', '07', '+1', '1.0', 'x'].map((text) => Buffer.from(text))),
);
const commands = fc.oneof(
  { weight: 3, arbitrary: fc.constantFrom('INCR k', 'DECR k') },
  {
    weight: 5,
    arbitrary: fc.tuple(fc.constantFrom('INCRBY', 'DECRBY', 'INCRBYFLOAT'), integers).map((parts) => parts.join(' k ')),
  },
  fc.constantFrom('INCRBYFLOAT k 0.5', 'APPEND k 1', 'PERSIST k'),
);

test('replies, stored type and expiry are the same with and without conflicts', async (t) => {
  const [plain, contended] = [await startTestEndpoint(t), await startTestEndpoint(t)];
  const expiry = Date.now() + 3_600_000;
  const run = async ({ redis, store }: TestEndpoint, value: unknown, lines: string[]): Promise<unknown> => {
    await store.delete('k');
    if (value !== undefined) store.store('k', value, expiry);
    const replies = await Promise.all(lines.map((line) => redis.say(line)));
    const { value: stored, expiresAtMs } = await store.get('k');
    return { replies, stored, expiresAtMs };
  };
  await fc.assert(
    fc.property(values, fc.array(commands, { minLength: 1, maxLength: 5 }), async (value, lines) => {
      // The first command runs alone and the others as one batch. Each of the two meets a conflict.
      contend(contended.store, 2, value === undefined ? undefined : expiry);
      t.deepEqual(await run(contended, value, lines), await run(plain, value, lines), lines.join('; '));
    }),
    { numRuns: 400 },
  );
  t.true(contended.store.calls.includes('increment k'));
  t.false(plain.store.calls.includes('increment k'));
});

for (const [title, replace, reply, stored] of [
  ['expires', (store) => store.store('k', 5, 1), 1, Buffer.from('1')],
  ['changes its sign', (store) => store.store('k', -5), -4, -4],
  [
    'outgrows a safe integer',
    (store) => store.store('k', Buffer.from('9007199254740991')),
    2 ** 53,
    Buffer.from('9007199254740992'),
  ],
  ['becomes text', (store) => store.store('k', 'x'), '-ERR value is not an integer or out of range', 'x'],
] satisfies [string, (store: MemoryStore) => void, number | string, unknown][]) {
  test(`INCR falls back to compare-and-set if the value ${title} just before the increment`, async (t) => {
    const { redis, store } = await startTestEndpoint(t);
    store.store('k', 5);
    contend(store, 1);
    store.beforeIncrement = () => {
      store.beforeIncrement = () => undefined;
      replace(store);
    };
    t.is(await redis.say('INCR k'), reply);
    t.deepEqual(store.valueOf('k'), stored);
    t.true(store.calls.includes('increment k'));
  });
}

test('an increment is applied once if its request or response is lost', async (t) => {
  const { redis, store } = await startTestEndpoint(t);
  store.store('k', 5);
  contend(store);
  store.incrementFaults.push('dropped', undefined, 'lost');
  t.is(await redis.say('INCR k'), 6);
  t.regex((await redis.say('INCR k')) as string, /OUTCOME_UNKNOWN .* was applied once/);
  t.is(store.valueOf('k'), 7);
});
