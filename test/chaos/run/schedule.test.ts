import { setTimeout as sleep } from 'node:timers/promises';
import test from 'ava';
import { Schedule } from '../../../chaos/run/schedule.js';
import { until } from '../../until.js';

test('each distinct time is reached in order, and only after its wait has ended', async (t) => {
  const waits: (() => void)[] = [];
  const schedule = new Schedule([2, 0, 2, 1], () => new Promise((resolve) => waits.push(resolve)));
  for (const atMs of [0, 1, 2]) {
    await until(() => waits.length === atMs + 1);
    t.false(schedule.hasReached(atMs));
    waits[atMs]!();
    await schedule.reach(atMs);
    t.true(schedule.hasReached(atMs));
  }
  t.is(waits.length, 3);
});

test('a wait postpones the later times', async (t) => {
  const startMs = performance.now();
  const waitsMs = [200];
  const schedule = new Schedule([0, 100], () => sleep(waitsMs.pop() ?? 0));
  await schedule.reach(100);
  // Each timer can fire slightly early.
  t.true(performance.now() - startMs >= 290);
});

test('a failed wait rejects its time and the later ones', async (t) => {
  const schedule = new Schedule([0, 1, 2], () => Promise.reject(new Error('failed')));
  await t.throwsAsync(schedule.reach(1), { message: 'failed' });
  t.false(schedule.hasReached(0));
});
