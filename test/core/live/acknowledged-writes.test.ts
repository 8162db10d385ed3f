import test from 'ava';
import { ACKED_WRITES_PER_KEY, AcknowledgedWrites } from '../../../src/core/live/acknowledged-writes.js';
import { versionOf } from '../../../src/core/register/version.js';
import { ballotAt } from '../register/operations.js';

const version = (time: number) => versionOf(ballotAt(time), 0);

test('recent writes to a key are recorded with their acknowledgement times', (t) => {
  const writes = new AcknowledgedWrites();
  writes.add('k', version(1), 10);
  writes.add('other', version(5), 50);
  writes.add('k', version(2), 20);
  t.deepEqual(writes.of('k'), [
    { version: version(1), at: 10 },
    { version: version(2), at: 20 },
  ]);
  t.deepEqual(writes.of('never'), []);
});

test('the oldest writes to a key are evicted first', (t) => {
  const writes = new AcknowledgedWrites();
  for (let time = 1; time <= ACKED_WRITES_PER_KEY + 3; time += 1) writes.add('k', version(time), time);
  const times = writes.of('k').map(({ at }) => at);
  t.deepEqual(
    [...times].sort((a, b) => a - b),
    Array.from({ length: ACKED_WRITES_PER_KEY }, (_, index) => index + 4),
  );
});

test('the record of acknowledged writes keeps recent keys and does not confuse keys whose hashes collide', (t) => {
  const writes = new AcknowledgedWrites();
  for (let index = 0; index < 100_000; index += 1) writes.add(`key-${index}`, version(index + 1), index);
  let known = 0;
  for (let index = 0; index < 100_000; index += 1) {
    for (const { at } of writes.of(`key-${index}`)) {
      known += 1;
      t.is(at, index);
    }
  }
  t.true(known > 10_000 && known <= 2 ** 14, `${known}`);
});
