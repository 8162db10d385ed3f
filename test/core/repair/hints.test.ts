import test from 'ava';
import { compareBallots, NO_BALLOT, type Ballot } from '../../../src/core/register/ballot.js';
import {
  HINT_BYTES_MAX,
  HINT_BYTES_PER_SECOND,
  HINT_LIFETIME_MS,
  HINT_OVERHEAD_BYTES,
} from '../../../src/core/defaults.js';
import { HintIndex, type Hint } from '../../../src/core/repair/hints.js';
import { crowdedBallot } from '../arbitraries.js';
import { ballotAt } from '../register/operations.js';
import { fc } from '../../property-testing.js';

const TARGET = 'n3';
const COST = 1_000;

/** Builds a hint whose size, including overhead, is COST. */
function hint(key: string, ballot: Ballot, storedAtMs = 0): Hint {
  return { key, ballot, bytes: COST - 2 * key.length - HINT_OVERHEAD_BYTES, storedAtMs };
}

/** Two hints of this size fill a target's quota. */
function half(key: string, ballot: Ballot): Hint {
  return { ...hint(key, ballot), bytes: HINT_BYTES_MAX / 2 - 2 * key.length - HINT_OVERHEAD_BYTES };
}

function bookOf(...hints: readonly Hint[]): HintIndex {
  const book = new HintIndex();
  for (const one of hints) book.add(TARGET, one);
  return book;
}

const keysOf = (hints: readonly Hint[]): string[] => hints.map(({ key }) => key);

test('only the hint with the highest ballot is kept per key, in any arrival order', async (t) => {
  await fc.assert(
    fc.property(fc.array(crowdedBallot, { minLength: 1, maxLength: 12 }), (ballots) => {
      const book = new HintIndex();
      let highest = NO_BALLOT;
      for (const ballot of ballots) {
        const isNewer = compareBallots(ballot, highest) > 0;
        t.is(book.add(TARGET, hint('k', ballot)), isNewer ? 'store' : 'known');
        if (isNewer) highest = ballot;
      }
      t.deepEqual(book.next(TARGET, 0).hints, [hint('k', highest)]);
      t.is(book.stats(TARGET).bytes, COST);
    }),
  );
});

test('a hint beyond the quota is dropped', (t) => {
  const book = bookOf(half('a', ballotAt(1)), half('b', ballotAt(2)));
  t.is(book.add(TARGET, hint('c', ballotAt(3))), 'overflow');
  t.deepEqual(keysOf(book.forget(TARGET)), ['a', 'b']);
});

test('a newer hint replaces an older one even if the quota is full', (t) => {
  const book = bookOf(half('a', ballotAt(1)), half('b', ballotAt(2)));
  t.is(book.add(TARGET, half('a', ballotAt(3))), 'store');
  t.is(book.stats(TARGET).bytes, HINT_BYTES_MAX);
});

test('a newer hint that does not fit also removes the older one', (t) => {
  const book = bookOf(half('a', ballotAt(1)), half('b', ballotAt(2)));
  t.is(book.add(TARGET, { ...half('a', ballotAt(3)), bytes: HINT_BYTES_MAX }), 'overflow');
  t.deepEqual(keysOf(book.next(TARGET, 0).hints), ['b']);
});

test('each target has its own hint quota', (t) => {
  const book = bookOf(half('a', ballotAt(1)), half('b', ballotAt(1)));
  t.is(book.add('n4', half('a', ballotAt(1))), 'store');
  t.deepEqual(book.targets(), [TARGET, 'n4']);
});

test('the index does not retain the value of a stored hint', (t) => {
  const stored = { ...hint('k', ballotAt(1)), state: 'value' };
  t.deepEqual(bookOf(stored).forget(TARGET), [hint('k', ballotAt(1))]);
});

test('the index counts the memory of exactly the hints that it holds', async (t) => {
  const action = fc.constantFrom('add', 'add', 'deliver', 'expire', 'forget');
  const step = fc.tuple(
    action,
    fc.constantFrom('n2', 'n3'),
    fc.constantFrom('a', 'b', 'c'),
    fc.integer({ min: 1, max: 3 }),
  );
  const each = bookOf(hint('a', ballotAt(1))).memoryBytes;
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 30 }), (steps) => {
      const book = new HintIndex();
      for (const [name, target, key, time] of steps) {
        if (name === 'add') book.add(target, hint(key, ballotAt(time), time));
        else if (name === 'deliver') book.ended(target, key, ballotAt(time), 'delivered');
        else if (name === 'expire') book.expired(HINT_LIFETIME_MS + time);
        else book.forget(target);
      }
      t.is(book.memoryBytes, each * (book.stats('n2').hints + book.stats('n3').hints));
    }),
  );
});

test('hints are sent oldest first and are not resent while in flight', (t) => {
  const book = bookOf(hint('b', ballotAt(2)), hint('a', ballotAt(1)));
  t.deepEqual(keysOf(book.next(TARGET, 0).hints), ['b', 'a']);
  t.deepEqual(book.next(TARGET, 0), { hints: [], waitMs: null });
  t.false(book.ended(TARGET, 'b', ballotAt(2), 'failed'));
  t.deepEqual(keysOf(book.next(TARGET, 0).hints), ['b']);
});

test('a delivered hint is removed and frees its quota', (t) => {
  const book = bookOf(hint('a', ballotAt(1)));
  book.next(TARGET, 0);
  t.true(book.ended(TARGET, 'a', ballotAt(1), 'delivered'));
  t.deepEqual(book.stats(TARGET), { hints: 0, bytes: 0 });
  t.deepEqual(book.targets(), []);
});

test('a hint that was replaced while it was sent stays until the newer one is delivered', (t) => {
  const book = bookOf(hint('a', ballotAt(1)));
  book.next(TARGET, 0);
  book.add(TARGET, hint('a', ballotAt(2)));
  t.false(book.ended(TARGET, 'a', ballotAt(1), 'delivered'));
  t.deepEqual(book.next(TARGET, 0).hints, [hint('a', ballotAt(2))]);
  t.true(book.ended(TARGET, 'a', ballotAt(2), 'delivered'));
});

test('hint delivery keeps to its byte rate for any hint sizes', async (t) => {
  await fc.assert(
    fc.property(
      fc.array(fc.integer({ min: 0, max: 2 * HINT_BYTES_PER_SECOND }), { minLength: 50, maxLength: 50 }),
      (sizes) => {
        const book = new HintIndex();
        sizes.forEach((bytes, index) => book.add(TARGET, { ...hint(`k${index}`, ballotAt(1)), bytes }));
        let sent = 0;
        let now = 0;
        for (;;) {
          const { hints, waitMs } = book.next(TARGET, now);
          // Allow for the burst, one hint that overdraws the bucket, and rounding.
          const earlier = sent;
          for (const { bytes, key } of hints) sent += bytes + 2 * key.length + HINT_OVERHEAD_BYTES;
          if (hints.length > 0) t.true(earlier <= HINT_BYTES_PER_SECOND * (0.25 + now / 1_000) + 1);
          if (waitMs === null) break;
          t.true(waitMs > 0);
          now += waitMs;
        }
        const total = sizes.reduce(
          (sum, bytes, index) => sum + bytes + 2 * `k${index}`.length + HINT_OVERHEAD_BYTES,
          0,
        );
        t.is(sent, total);
        t.true(now <= (total / HINT_BYTES_PER_SECOND) * 1_000 + sizes.length, `${now} ms for ${total} bytes`);
      },
    ),
    { numRuns: 30 },
  );
});

test('a hint expires after its lifetime', (t) => {
  const book = bookOf(hint('a', ballotAt(1), 1_000), hint('b', ballotAt(2), 5_000));
  t.deepEqual(book.expired(HINT_LIFETIME_MS + 999), []);
  t.deepEqual(book.expired(HINT_LIFETIME_MS + 1_000), [{ target: TARGET, hint: hint('a', ballotAt(1), 1_000) }]);
  t.deepEqual(keysOf(book.next(TARGET, 0).hints), ['b']);
});

test('all hints of a target are dropped together', (t) => {
  const book = bookOf(hint('a', ballotAt(1)), hint('b', ballotAt(1)));
  t.deepEqual(keysOf(book.forget(TARGET)), ['a', 'b']);
  t.deepEqual(book.targets(), []);
});
