import test from 'ava';
import { findCapacity } from '../../../chaos/spike/spike-capacity.js';
import { fc } from '../../property-testing.js';

interface Model {
  /** The rate of warm nodes with full batches. */
  readonly capacity: number;
  /** The number of steps in which the nodes reach their full speed. */
  readonly coldSteps: number;
  /** The part of a call's latency that larger batches do not change. */
  readonly roundSeconds: number;
}

/** Returns the measured capacity, and the latency in seconds of each step's calls. */
async function measure({ capacity, coldSteps, roundSeconds }: Model): Promise<[number, number[]]> {
  const latencies: number[] = [];
  const measured = await findCapacity(async (callers) => {
    const warmth = Math.min(1, (latencies.length + 1) / (coldSteps + 1));
    latencies.push((roundSeconds + callers / capacity) / warmth);
    return callers / latencies.at(-1)!;
  });
  return [measured, latencies];
}

test('the capacity is that of warm nodes with full batches, and is measured without a long queue', async (t) => {
  const model = fc.record({
    capacity: fc.integer({ min: 2_000, max: 100_000 }),
    coldSteps: fc.integer({ min: 0, max: 7 }),
    roundSeconds: fc.constantFrom(0, 0.005, 0.05),
  });
  await fc.assert(
    fc.property(model, async (cluster) => {
      const [measured, latencies] = await measure(cluster);
      const share = measured / cluster.capacity;
      t.true(share > 0.8 && share < 1.001, `${share} of ${JSON.stringify(cluster)}`);
      t.true(Math.max(...latencies) < 2);
    }),
  );
});

test('one slow step does not end the warm-up, and one fast step does not set the capacity', async (t) => {
  const rates = [100, 200, 300, 400, 50, 500, 900, 510, 490];
  t.is(await findCapacity(async () => rates.shift()!), 510);
  t.deepEqual(rates, []);
});

test('the measurement ends even if the rate keeps rising', async (t) => {
  let steps = 0;
  t.is(await findCapacity(async () => (steps += 1)), 9);
});
