/**
 * Finds the rate that a cluster sustains under overload. That takes warm nodes and a backlog: new nodes are several
 * times slower, and so are the small batches of a few callers.
 */
import { CAPACITY_CALLERS } from '../measure/spike.js';

const STEPS = { min: 5, max: 10 };
/** The rate has settled once the fastest step begins a run of this many steps. */
const SETTLED_STEPS = 3;
/** The backlog, as the time that it takes to serve. It fills the batches, and is far from the calls' timeout. */
const BACKLOG_SECONDS = 0.5;

/**
 * Repeats `step` until its rate stops rising, and returns the median of the last rates.
 *
 * @param step - runs a closed loop, and resolves with its successes per second.
 */
export async function findCapacity(step: (callers: number) => Promise<number>): Promise<number> {
  const rates: number[] = [];
  const isRising = (): boolean => rates.indexOf(Math.max(...rates)) > rates.length - SETTLED_STEPS;
  while (rates.length < STEPS.min || (rates.length < STEPS.max && isRising())) {
    rates.push(await step(Math.max(CAPACITY_CALLERS, Math.round((rates.at(-1) ?? 0) * BACKLOG_SECONDS))));
  }
  return rates.slice(-SETTLED_STEPS).sort((a, b) => a - b)[Math.floor(SETTLED_STEPS / 2)]!;
}
