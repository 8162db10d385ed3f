import { setImmediate } from 'node:timers/promises';
import test from 'ava';
import { runOpenLoop } from '../../../bench/load/open-loop.js';

/** A virtual clock that advances by `stepMs` at each tick. */
function clockOf(stepMs: number) {
  let nowMs = 0;
  return { nowMs: () => nowMs, tick: () => setImmediate().then(() => void (nowMs += stepMs)) };
}

test('operations start on schedule while earlier ones are in flight, and the loop waits for all', async (t) => {
  const clock = clockOf(1);
  const startsMs: number[] = [];
  const start = async () => {
    startsMs.push(clock.nowMs());
    while (clock.nowMs() < 100) await setImmediate();
  };
  const { latency } = await runOpenLoop({ start, isRight: () => true }, { rate: 100, count: 4 }, clock);
  t.deepEqual(startsMs, [0, 10, 20, 30]);
  t.like(latency, { count: 4, maxMs: 100 });
});

test('a stall of the generator counts as latency of the operations that were due', async (t) => {
  const instant = { start: () => Promise.resolve(), isRight: () => true };
  const { latency } = await runOpenLoop(instant, { rate: 100, count: 3 }, clockOf(500));
  t.like(latency, { count: 3, maxMs: 490 });
});

test('failures and wrong answers are counted, and have no latency', async (t) => {
  let calls = 0;
  const start = () => (++calls <= 2 ? Promise.reject(new Error('down')) : Promise.resolve(calls));
  const tally = await runOpenLoop({ start, isRight: (result) => result === 4 }, { rate: 1_000, count: 4 }, clockOf(1));
  t.deepEqual(Object.fromEntries(tally.errors), { down: 2, WRONG_ANSWER: 1 });
  t.is(tally.latency.count, 1);
});
