import test from 'ava';
import { serverMicros } from '../../../src/node/requests/server-time.js';
import { CachedClock } from '../../../src/ports/cached-clock.js';
import { FakeClock } from '../../client/fake-clock.js';

test('a request that ends within one cached clock reading reports the time that it took', (t) => {
  const source = new FakeClock();
  const clock = new CachedClock(source);
  const startedMs = clock.monotonicMs();
  source.nowMs += 0.25;
  t.is(serverMicros(clock, startedMs), 250);
});

test('a request that began before the cached reading needs no further one', (t) => {
  const source = new FakeClock();
  const clock = new CachedClock(source);
  const startedMs = clock.monotonicMs() - 2;
  source.nowMs += 0.25;
  t.is(serverMicros(clock, startedMs), 2_000);
});
