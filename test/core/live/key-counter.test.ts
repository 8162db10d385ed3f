import test from 'ava';
import { KeyCounter } from '../../../src/core/live/key-counter.js';
import { USERS_KEY } from '../../../src/core/access/permissions.js';
import { fc } from '../../property-testing.js';

const KEYS = [USERS_KEY, 'a', 'b', 'c', 'd'];

test('the count equals the application keys with a value, however writes interleave with the scan', async (t) => {
  const writes = fc.array(fc.tuple(fc.constantFrom(...KEYS), fc.boolean()), { maxLength: 4 });
  await fc.assert(
    fc.property(fc.subarray(KEYS), fc.array(writes, { minLength: KEYS.length + 1 }), (stored, batches) => {
      const counter = new KeyCounter();
      const present = new Set(stored);
      for (const [step, batch] of batches.entries()) {
        if (step < KEYS.length) counter.scanned(KEYS[step]!, stored.includes(KEYS[step]!));
        else counter.scanEnded();
        for (const [key, hasValue] of batch) {
          counter.wrote(key, present.has(key), hasValue);
          present[hasValue ? 'add' : 'delete'](key);
        }
      }
      present.delete(USERS_KEY);
      return counter.count === present.size;
    }),
  );
  t.is(new KeyCounter().count, undefined);
});
