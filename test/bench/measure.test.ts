import { setTimeout as sleep } from 'node:timers/promises';
import test from 'ava';
import { measure } from '../../bench/measure.js';

test('a measurement is extended until at least one operation has finished', async (t) => {
  const slow = { start: () => sleep(50), isRight: () => true };
  const measured = await measure(slow, { concurrency: 1, warmupMs: 0, measureMs: 1, processes: [] });
  t.is(measured.operations, 1);
});
