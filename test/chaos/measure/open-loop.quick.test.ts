import test from 'ava';
import type { Operations } from '../../../chaos/measure/closed-loop.js';
import { runOpenLoop, type LoopClock, type OpenLoopStep } from '../../../chaos/measure/open-loop.js';
import { tickClock } from './tick-clock.js';

const INSTANT: Operations = { start: () => Promise.resolve(), isRight: () => true };

/** Returns each operation's due time, end time and error code, if it has one. */
async function outcomesOf(operations: Operations, steps: OpenLoopStep[], clock: LoopClock): Promise<string[]> {
  const outcomes: string[] = [];
  await runOpenLoop(operations, steps, { ended: (...outcome) => outcomes.push(outcome.join(' ').trim()) }, clock);
  return outcomes;
}

test('operations start on schedule while earlier ones are in flight, and the loop waits for all', async (t) => {
  const clock = tickClock(1);
  const startsMs: number[] = [];
  const start = (): Promise<void> => {
    startsMs.push(clock.nowMs());
    return clock.until(100);
  };
  const steps = [
    { rate: 100, count: 2 },
    { rate: 200, count: 2 },
  ];
  t.deepEqual(await outcomesOf({ ...INSTANT, start }, steps, clock), ['0 100', '10 100', '20 100', '25 100']);
  t.deepEqual(startsMs, [0, 10, 20, 25]);
});

test('a stall of the generator counts as latency of the operations that were due', async (t) => {
  t.deepEqual(await outcomesOf(INSTANT, [{ rate: 100, count: 3 }], tickClock(500)), ['0 0', '10 500', '20 500']);
});

test('operations that are overdue by more than the limit are skipped', async (t) => {
  const steps = [{ rate: 10, count: 8, lagMaxMs: 100 }];
  t.deepEqual(await outcomesOf(INSTANT, steps, tickClock(500)), ['0 0', '400 500', '500 500']);
});

test('a generator that is behind yields to the event loop between bursts', async (t) => {
  const outcomes = await outcomesOf(INSTANT, [{ rate: 1e6, count: 600 }], tickClock(1));
  t.deepEqual([...new Set(outcomes.map((outcome) => outcome.split(' ')[1]))], ['0', '1', '2', '3']);
});

test('failures and wrong answers are reported with a code', async (t) => {
  let calls = 0;
  const start = () => (++calls === 1 ? Promise.reject(new Error('down')) : Promise.resolve(calls));
  const operations: Operations = { start, isRight: (result) => result === 3 };
  const outcomes = await outcomesOf(operations, [{ rate: 1_000, count: 3 }], tickClock(1));
  t.deepEqual(outcomes, ['0 0 down', '1 1 WRONG_ANSWER', '2 2']);
});
