import test from 'ava';
import { CachedClock } from '../../src/ports/cached-clock.js';
import { FakeClock } from '../client/fake-clock.js';

test('a reading is reused until the event loop iteration ends', async (t) => {
  const source = new FakeClock();
  const clock = new CachedClock(source);
  const before = [clock.monotonicMs(), clock.physicalMicros()];
  source.nowMs += 5;
  t.deepEqual([clock.monotonicMs(), clock.physicalMicros()], before);
  await source.turn();
  t.deepEqual([clock.monotonicMs(), clock.physicalMicros()], [source.monotonicMs(), source.physicalMicros()]);
  t.is(clock.turn, 1);
});

test('a reading is refreshed after 32 uses or on request, and only one invalidation is scheduled', (t) => {
  const source = new FakeClock();
  let scheduled = 0;
  const clock = new CachedClock(source, () => void (scheduled += 1));
  const readings = Array.from({ length: 70 }, () => {
    source.nowMs += 1;
    return clock.monotonicMs();
  });
  t.is(new Set(readings).size, 3);
  t.is(clock.exactMonotonicMs(), source.monotonicMs());
  t.is(scheduled, 1);
});
