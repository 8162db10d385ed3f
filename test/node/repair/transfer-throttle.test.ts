import test from 'ava';
import { COPY_SHARE_MIN, URGENT_TRANSFER_SHARE_MIN } from '../../../src/core/defaults.js';
import { TransferThrottle } from '../../../src/node/repair/transfer-throttle.js';
import { Timeline } from '../timeline.js';

const PORTION_MS = 100;

/** Returns the factor by which the throttle slows down a sequence of work items. */
function slowedBy({
  callsPerSecond = 5_000,
  utilization = 1,
  portions = 500,
  isUrgent = true,
  loadMs = Infinity,
}): number {
  const timeline = new Timeline();
  const clock = timeline.clock();
  const beganMs = clock.monotonicMs();
  const calls = (): number => (clock.monotonicMs() * callsPerSecond) / 1_000;
  const activeMs = (): number => Math.min(clock.monotonicMs() - beganMs, loadMs) * utilization;
  const throttle = new TransferThrottle(Object.assign(clock, { activeMs }), calls, () => isUrgent);
  let endedMs = Infinity;
  const ask = (left: number): void => {
    if (left === 0) endedMs = clock.monotonicMs();
    else throttle.run(() => clock.setTimer(PORTION_MS, () => ask(left - 1)));
  };
  ask(portions);
  timeline.advance(100 * portions * PORTION_MS);
  return Math.round((endedMs - beganMs) / (portions * PORTION_MS));
}

test('a node with spare capacity does not throttle, whatever its request rate', (t) => {
  t.is(slowedBy({ utilization: 0.6 }), 1);
});

test('a transfer may saturate a node that has no clients', (t) => {
  t.is(slowedBy({ callsPerSecond: 0 }), 1);
});

test('a saturated node gives a transfer its minimum share', (t) => {
  t.is(slowedBy({}), 1 / URGENT_TRANSFER_SHARE_MIN);
  t.is(slowedBy({ isUrgent: false }), 1 / COPY_SHARE_MIN);
});

test('a transfer speeds up again when saturation ends', (t) => {
  t.is(slowedBy({ isUrgent: false, loadMs: 10_000 }), 1);
});

test('an urgent transfer shorter than one second is not throttled', (t) => {
  t.is(slowedBy({ portions: 9 }), 1);
  t.true(slowedBy({ portions: 9, isUrgent: false }) > 1);
});
