import test from 'ava';
import { runSpike, spikeRates, summarizeSpike, type SpikeCounts } from '../../../chaos/measure/spike.js';
import { tickClock } from './tick-clock.js';

const CAPACITY = 100;
const PLAN = { ...spikeRates(CAPACITY, 2), beforeMs: 1_000, spikeMs: 4_000, afterMs: 3_000 };

/** Runs the plan against a server that serves `CAPACITY` calls per second in order, with a queue of `queueMs`. */
function spikeOnQueue(queueMs: number, refusalMs: number): Promise<SpikeCounts> {
  const clock = tickClock(5);
  let freeAtMs = 0;
  const start = async (): Promise<void> => {
    if (freeAtMs - clock.nowMs() > queueMs) {
      await clock.until(clock.nowMs() + refusalMs);
      throw new Error('OVERLOADED');
    }
    freeAtMs = Math.max(freeAtMs, clock.nowMs()) + 1_000 / CAPACITY;
    await clock.until(freeAtMs);
  };
  return runSpike({ start, isRight: () => true }, PLAN, { clock });
}

test('a server that refuses the excess at once keeps its goodput and has no late failures', async (t) => {
  const { p99Ms, ...summary } = summarizeSpike([await spikeOnQueue(100, 0)], PLAN.spikeMs);
  // Of the spike's 800 calls, 400 are served during it and 10 are queued at its end.
  t.deepEqual(summary, { offeredPerSecond: 200, goodputPerSecond: 100, failedAfter: 0, errors: { OVERLOADED: 390 } });
  t.is(p99Ms, 110);
});

test('a call counts as a late failure if it was due over a second after the spike', async (t) => {
  t.is((await spikeOnQueue(100, 2_000)).failedAfter, 0, 'the calls of the spike may fail after it');
  // A quarter of the capacity for 2 s, without the call that is due at exactly one second.
  t.is((await spikeOnQueue(-Infinity, 0)).failedAfter, 49);
});

test('the counts of several generators are added, and their latencies are merged', (t) => {
  const part = { offered: 30, served: 5, failedAfter: 1, latenciesMs: [4], errors: { TIMEOUT: 2 } };
  t.deepEqual(summarizeSpike([part, { ...part, latenciesMs: [8], errors: { TIMEOUT: 1, OVERLOADED: 1 } }], 2_000), {
    ...{ offeredPerSecond: 30, goodputPerSecond: 10, p99Ms: 8, failedAfter: 2 },
    errors: { TIMEOUT: 3, OVERLOADED: 1 },
  });
  t.is(summarizeSpike([{ ...part, latenciesMs: [] }], 2_000).p99Ms, null);
});
