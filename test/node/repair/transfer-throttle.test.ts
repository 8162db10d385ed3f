import test from 'ava';
import {
  COPY_PAUSE_FACTOR_MAX,
  TRANSFER_BUSY_CALLS_PER_SECOND,
  TRANSFER_PAUSE_FACTOR,
} from '../../../src/core/defaults.js';
import { TransferThrottle } from '../../../src/node/repair/transfer-throttle.js';
import { Timeline } from '../timeline.js';

const PORTION_MS = 100;
/** Duration of one work item, short enough that the pause after it never reaches the throttle's maximum. */
const SHORT_PORTION_MS = 75;

/** Returns the factor by which the throttle slows down a sequence of work items. */
function slowedBy(callsPerSecond: number, portions: number, isUrgent = true, portionMs = PORTION_MS): number {
  const timeline = new Timeline();
  const clock = timeline.clock();
  const calls = (): number => (clock.monotonicMs() * callsPerSecond) / 1_000;
  const throttle = new TransferThrottle(clock, calls, () => isUrgent);
  const beganMs = clock.monotonicMs();
  let endedMs = Infinity;
  const ask = (left: number): void => {
    if (left === 0) endedMs = clock.monotonicMs();
    else throttle.run(() => clock.setTimer(portionMs, () => ask(left - 1)));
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
  t.is(slowedBy(TRANSFER_BUSY_CALLS_PER_SECOND / 2, 500), 1 + TRANSFER_PAUSE_FACTOR / 2);
  t.is(slowedBy(TRANSFER_BUSY_CALLS_PER_SECOND * 100, 500), 1 + TRANSFER_PAUSE_FACTOR);
});

test('bulk copies are throttled more than urgent transfers under heavy load', (t) => {
  t.is(slowedBy(TRANSFER_BUSY_CALLS_PER_SECOND * 2, 500, false), 1 + 2 * TRANSFER_PAUSE_FACTOR);
  t.is(slowedBy(TRANSFER_BUSY_CALLS_PER_SECOND * 100, 500, false, SHORT_PORTION_MS), 1 + COPY_PAUSE_FACTOR_MAX);
});

test('an urgent transfer shorter than one second is not throttled', (t) => {
  t.is(slowedBy(TRANSFER_BUSY_CALLS_PER_SECOND, 9), 1);
  t.is(slowedBy(TRANSFER_BUSY_CALLS_PER_SECOND, 9, false), TRANSFER_PAUSE_FACTOR);
});
