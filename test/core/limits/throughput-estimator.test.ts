import test from 'ava';
import { ThroughputEstimator } from '../../../src/core/limits/throughput-estimator.js';

/** Simulates a constant number of bytes in flight and a constant throughput. */
function work(pace: ThroughputEstimator, bytesPerMs: number, fromMs: number, toMs: number): void {
  for (let nowMs = fromMs + 100; nowMs <= toMs; nowMs += 100) {
    pace.began(bytesPerMs * 100, nowMs - 100);
    pace.ended(bytesPerMs * 100, nowMs);
  }
}

test('transfer time is not estimated under light load or with too few measurements', (t) => {
  const pace = new ThroughputEstimator(10_000);
  work(pace, 10, 0, 5_000);
  t.is(pace.msFor(100), 0, 'the load is below saturation');
  pace.began(10_000, 5_000);
  work(pace, 10, 5_000, 6_900);
  t.is(pace.msFor(100), 0);
  work(pace, 10, 6_900, 7_000);
  t.true(pace.msFor(100) > 0);
});

test('the estimated transfer time is the queueing time plus twice the time for the bytes in flight', (t) => {
  const pace = new ThroughputEstimator(10_000);
  const isAbout = (actual: number, expected: number): boolean =>
    t.true(Math.abs(actual - expected) < expected / 10, `${actual}, not ${expected}`);
  pace.began(10_000, 0);
  work(pace, 10, 0, 10_000);
  isAbout(pace.msFor(10_000), 4_000);
  isAbout(pace.msFor(10_000, 10_000), 5_000);
  work(pace, 40, 10_000, 20_000);
  isAbout(pace.msFor(10_000), 1_000);
  pace.ended(10_000, 20_000);
  t.is(pace.msFor(10_000), 0, 'the throughput estimate resets when the load drops');
});
