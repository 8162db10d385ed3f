/** Tests how a transaction merges its writes to one key. */
import test from 'ava';
import { DELETION } from '../../../src/core/register/transaction.js';
import { appendWrite, applyWrites, type KeyWrites } from '../../../src/client/transaction/key-writes.js';
import { messageOf } from '../../../src/core/errors.js';
import { makeIncrement } from '../../../src/core/register/counter.js';
import { KEEP_EXPIRY } from '../../../src/core/register/operation.js';
import type { ItemWrite, ValueWrite } from '../../../src/core/register/transaction.js';
import { fc } from '../../property-testing.js';

const put = (text: string, ttlMs = 0): ValueWrite => ({ value: Buffer.from(text), encoding: 'bytes', ttlMs });
const UNMERGED = [makeIncrement(1, { max: 5 }), put('1')] as const;

function merged(writes: readonly ItemWrite[]): KeyWrites {
  return writes.reduce<KeyWrites | undefined>((all, write) => appendWrite(all, write) as KeyWrites, undefined)!;
}

function outcomeOf(start: ValueWrite, writes: readonly ItemWrite[]): ValueWrite | string {
  try {
    return applyWrites('k', start, writes);
  } catch (error) {
    return messageOf(error);
  }
}

test('the writes after a bounded increment are merged without changing their effect', async (t) => {
  const values = fc.constantFrom(DELETION, put('2'), put('5', 9), put('x'), put('3', KEEP_EXPIRY));
  const increments = fc.constantFrom(makeIncrement(1, {}), makeIncrement(2, { max: 4 }, 7));
  for (const [start, later] of await fc.sample(fc.tuple(values, fc.array(fc.oneof(values, increments))), {
    numRuns: 300,
  }))
    t.deepEqual(outcomeOf(start, merged([...UNMERGED, ...later])), outcomeOf(start, [...UNMERGED, ...later]));
  t.is(merged([...UNMERGED, ...Array.from({ length: 100 }, () => put('2'))]).length, 2);
});
