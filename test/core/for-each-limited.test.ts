import test from 'ava';
import { forEachLimited } from '../../src/core/util/for-each-limited.js';

test('items start once and in order within the concurrency limit, and completion is reported once', (t) => {
  const begun: number[] = [];
  const open: (() => void)[] = [];
  let ends = 0;
  forEachLimited(
    [1, 2, 3, 4, 5],
    2,
    (item, done) => {
      begun.push(item);
      open.push(done);
    },
    () => {
      ends += 1;
    },
  );
  t.deepEqual(begun, [1, 2]);
  open.pop()!();
  t.deepEqual(begun, [1, 2, 3]);
  while (open.length > 0) {
    t.true(open.length <= 2);
    t.is(ends, 0);
    open.shift()!();
  }
  t.deepEqual(begun, [1, 2, 3, 4, 5]);
  t.is(ends, 1);
});

test('a long list of synchronous tasks completes once, without recursion', (t) => {
  let [begun, ends] = [0, 0];
  forEachLimited(
    Array.from({ length: 100_000 }),
    3,
    (_, done) => {
      begun += 1;
      done();
    },
    () => {
      ends += 1;
    },
  );
  t.deepEqual([begun, ends], [100_000, 1]);
});

test('an empty list completes immediately', (t) => {
  let ends = 0;
  forEachLimited([], 2, t.fail, () => {
    ends += 1;
  });
  t.is(ends, 1);
});
