import test from 'ava';
import { COPYING_REST_MAX, GIVING_BUSY_CALLS_PER_SECOND, GIVING_REST } from '../../../src/core/defaults.js';
import { GivingWay } from '../../../src/node/repair/giving-way.js';
import { Timeline } from '../timeline.js';

const PORTION_MS = 100;
/** The longest rest is more than COPYING_REST_MAX times this. */
const SHORT_PORTION_MS = 75;

/** How many times as long as by itself work of so many portions takes, each asked for once the one before is done. */
function slowedBy(callsPerSecond: number, portions: number, isUrgent = true, portionMs = PORTION_MS): number {
  const timeline = new Timeline();
  const clock = timeline.clock();
  const calls = (): number => (clock.monotonicMs() * callsPerSecond) / 1_000;
  const givingWay = new GivingWay(clock, calls, () => isUrgent);
  const beganMs = clock.monotonicMs();
  let endedMs = Infinity;
  const ask = (left: number): void => {
    if (left === 0) endedMs = clock.monotonicMs();
    else givingWay.run(() => clock.setTimer(portionMs, () => ask(left - 1)));
  };
  ask(portions);
  timeline.advance(100 * portions * portionMs);
  return Math.round((endedMs - beganMs) / (portions * portionMs));
}

test('without callers, or with a few, keys are given as fast as they are asked for', (t) => {
  t.is(slowedBy(0, 500), 1);
  t.is(slowedBy(20, 500), 1);
});

test('the more callers there are, the longer it rests, but it ends however many there are', (t) => {
  t.is(slowedBy(GIVING_BUSY_CALLS_PER_SECOND / 2, 500), 1 + GIVING_REST / 2);
  t.is(slowedBy(GIVING_BUSY_CALLS_PER_SECOND * 100, 500), 1 + GIVING_REST);
});

test('copies, which no key waits for, give way to more callers for longer', (t) => {
  t.is(slowedBy(GIVING_BUSY_CALLS_PER_SECOND * 2, 500, false), 1 + 2 * GIVING_REST);
  t.is(slowedBy(GIVING_BUSY_CALLS_PER_SECOND * 100, 500, false, SHORT_PORTION_MS), 1 + COPYING_REST_MAX);
});

test('what takes less than a second is done in one go, where it is urgent', (t) => {
  t.is(slowedBy(GIVING_BUSY_CALLS_PER_SECOND, 9), 1);
  t.is(slowedBy(GIVING_BUSY_CALLS_PER_SECOND, 9, false), GIVING_REST);
});
