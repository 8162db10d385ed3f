import test from 'ava';
import { ClosedLoop, WRONG_ANSWER, type Operations } from '../../../chaos/measure/closed-loop.js';
import { waitUntil } from '../../../cluster/processes/wait.js';
import { FulcrumError } from '../../../src/core/errors.js';

const WAIT_MS = 30_000;

/** Fake operations that resolve asynchronously with `answer(index)` and record the peak concurrency. */
function operations(answer: (index: number) => unknown): Operations & { started: number; maxInFlight: number } {
  let inFlight = 0;
  const counted = {
    started: 0,
    maxInFlight: 0,
    start: async (): Promise<unknown> => {
      const index = counted.started;
      counted.started += 1;
      inFlight += 1;
      counted.maxInFlight = Math.max(counted.maxInFlight, inFlight);
      await new Promise((resolve) => setImmediate(resolve));
      inFlight -= 1;
      return answer(index);
    },
    isRight: (result: unknown) => result === 'right',
  };
  return counted;
}

test('the loop keeps the requested number of operations in flight and drains them on stop', async (t) => {
  const counted = operations(() => 'right');
  const loop = new ClosedLoop(counted, 5);
  t.true(await waitUntil(() => counted.started > 100, WAIT_MS));
  await loop.stop();
  t.is(counted.maxInFlight, 5);
  t.is(loop.takeTally().latency.count, counted.started);
});

test('failures and wrong answers are counted by code and not as operations', async (t) => {
  const failure = new FulcrumError({ code: 'OVERLOADED', message: 'no', definite: true, retryable: true });
  const counted = operations((index) => {
    if (index === 1) throw failure;
    return index === 2 ? 'wrong' : 'right';
  });
  const loop = new ClosedLoop(counted, 2);
  t.true(await waitUntil(() => counted.started > 10, WAIT_MS));
  await loop.stop();
  const { latency, errors } = loop.takeTally();
  t.deepEqual(Object.fromEntries(errors), { OVERLOADED: 1, [WRONG_ANSWER]: 1 });
  t.is(latency.count, counted.started - 2);
});

test('each operation is counted once when takeTally resets the statistics during a run', async (t) => {
  const counted = operations(() => 'right');
  const loop = new ClosedLoop(counted, 1);
  t.true(await waitUntil(() => counted.started > 10, WAIT_MS));
  const first = loop.takeTally().latency.count;
  await loop.stop();
  t.is(first + loop.takeTally().latency.count, counted.started);
});
