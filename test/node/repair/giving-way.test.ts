import test from 'ava';
import { COPYING_REST_MAX, GIVING_BUSY_CALLS_PER_SECOND, GIVING_REST } from '../../../src/core/defaults.js';
import { GivingWay } from '../../../src/node/repair/giving-way.js';
import { Timeline } from '../timeline.js';

const PORTION_MS = 100;
/** Short enough that `COPYING_REST_MAX` times this stays below the longest pause. */
const SHORT_PORTION_MS = 75;

/** Returns the factor by which the throttle slows down a sequence of work items. */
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

test('transfers are not throttled under little or no client load', (t) => {
  t.is(slowedBy(0, 500), 1);
  t.is(slowedBy(20, 500), 1);
});

test('pauses grow with client load, but a transfer always finishes', (t) => {
  t.is(slowedBy(GIVING_BUSY_CALLS_PER_SECOND / 2, 500), 1 + GIVING_REST / 2);
  t.is(slowedBy(GIVING_BUSY_CALLS_PER_SECOND * 100, 500), 1 + GIVING_REST);
});

test('bulk copies are throttled more than urgent transfers under heavy load', (t) => {
  t.is(slowedBy(GIVING_BUSY_CALLS_PER_SECOND * 2, 500, false), 1 + 2 * GIVING_REST);
  t.is(slowedBy(GIVING_BUSY_CALLS_PER_SECOND * 100, 500, false, SHORT_PORTION_MS), 1 + COPYING_REST_MAX);
});

test('an urgent transfer shorter than one second is not throttled', (t) => {
  t.is(slowedBy(GIVING_BUSY_CALLS_PER_SECOND, 9), 1);
  t.is(slowedBy(GIVING_BUSY_CALLS_PER_SECOND, 9, false), GIVING_REST);
});
