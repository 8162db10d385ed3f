import test from 'ava';
import { MsgpackValueCodec } from '../../../src/adapters/wire/value-codec.js';
import { addToStoredValue, makeIncrement } from '../../../src/core/register/counter.js';
import { applyOperations } from '../../../src/core/register/mutation.js';
import { OpWindow } from '../../../src/core/register/op-window.js';
import { makeOperation } from '../../../src/core/register/operation.js';
import { State } from '../../../src/core/register/state.js';
import { fc } from '../../property-testing.js';

const codec = new MsgpackValueCodec();
const integers = fc.oneof(fc.integer({ min: -300, max: 300 }), fc.integer(), fc.maxSafeInteger());
const ballot = { time: 1_000, node: 'n1', incarnation: '0123456789abcdef', sub: 0 };

test('an increment keeps the type of the value, as the SDK decodes it', async (t) => {
  for (const [start, by] of await fc.sample(fc.tuple(integers, integers), { numRuns: 500 })) {
    for (const convert of [Number, BigInt, String, (integer: number): Buffer => Buffer.from(String(integer))]) {
      const { bytes: value, encoding } = codec.encode(convert(start));
      const result = addToStoredValue({ value, encoding }, makeIncrement(by));
      const found: unknown =
        typeof result === 'string' ? result : codec.decode(result.stored.value, result.stored.encoding);
      t.deepEqual(found, Number.isSafeInteger(start + by) ? convert(start + by) : 'overflow');
    }
  }
});

test('a retried increment returns the first result or is too old, whatever the window has evicted', async (t) => {
  const context = { ballot, owner: null, now: 1_000, windowSize: 4, lifetime: 1_000 };
  const steps = fc.uniqueArray(fc.tuple(fc.integer({ min: 1, max: 99 }), integers), { selector: ([time]) => time });
  for (const sample of await fc.sample(steps, { numRuns: 200 })) {
    const operations = sample.map(([time, by]) =>
      makeOperation({ ...ballot, time }, 'consensus', makeIncrement(by, { min: -(2 ** 50) })),
    );
    const { state, outcomes } = applyOperations(State.absent(0), operations, context);
    t.truthy(OpWindow.fromBytes(state.window.bytes));
    for (const [index, retry] of applyOperations(state, operations, context).outcomes.entries()) {
      if (retry.kind === 'too-old') t.true(sample.length > context.windowSize);
      else t.like(retry, { ...outcomes[index], replayed: true });
    }
  }
});
