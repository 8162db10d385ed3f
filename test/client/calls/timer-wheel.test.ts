import test from 'ava';
import { TimerWheel, TICK_MS, ListEntry } from '../../../src/client/timer-wheel.js';
import { FakeClock } from '../fake-clock.js';

class Entry extends ListEntry {
  constructor(readonly name: string) {
    super();
  }
}

function wheel(): { clock: FakeClock; deadlines: TimerWheel<Entry>; expired: [string, number][] } {
  const clock = new FakeClock();
  const expired: [string, number][] = [];
  const startedMs = clock.nowMs;
  const deadlines = new TimerWheel<Entry>(clock, ({ name }) => expired.push([name, clock.nowMs - startedMs]));
  return { clock, deadlines, expired };
}

test('a timer wheel entry expires at most two ticks after its time', async (t) => {
  const { clock, deadlines, expired } = wheel();
  const due = [1, 9, 10, 11, 250, 1_234, 10_239, 10_240, 10_241, 31_000];
  for (const ms of due) deadlines.schedule(new Entry(`${ms}`), clock.nowMs + ms);
  await clock.pass(40_000);
  t.deepEqual(
    expired.map(([name]) => Number(name)),
    due,
  );
  for (const [name, ms] of expired) t.true(ms >= Number(name) && ms <= Number(name) + 2 * TICK_MS, `${name}: ${ms}`);
});

test('a cancelled entry does not expire, but its neighbours do', async (t) => {
  const { clock, deadlines, expired } = wheel();
  const entries = ['a', 'b', 'c'].map((name) => new Entry(name));
  for (const entry of entries) deadlines.schedule(entry, clock.nowMs + 100);
  deadlines.cancel(entries[1]!);
  deadlines.cancel(entries[1]!);
  await clock.pass(200);
  t.deepEqual(
    expired.map(([name]) => name),
    ['a', 'c'],
  );
});

test('a rescheduled entry expires only at its new time', async (t) => {
  const { clock, deadlines, expired } = wheel();
  const entry = new Entry('a');
  deadlines.schedule(entry, clock.nowMs + 100);
  deadlines.schedule(entry, clock.nowMs + 500);
  await clock.pass(400);
  t.deepEqual(expired, []);
  await clock.pass(200);
  t.is(expired.length, 1);
});

test('entries expire after the process sleeps for more than one revolution of the wheel', async (t) => {
  const { clock, deadlines, expired } = wheel();
  for (const ms of [50, 5_000, 15_000]) deadlines.schedule(new Entry(`${ms}`), clock.nowMs + ms);
  clock.nowMs += 60_000;
  await clock.pass(20);
  t.deepEqual(
    expired.map(([name]) => Number(name)).sort((a, b) => a - b),
    [50, 5_000, 15_000],
  );
});

test('the wheel has no timer when it is empty or stopped', async (t) => {
  const { clock, deadlines } = wheel();
  deadlines.schedule(new Entry('a'), clock.nowMs + 20);
  t.is(clock.timers, 1);
  await clock.pass(50);
  t.is(clock.timers, 0);
  deadlines.schedule(new Entry('b'), clock.nowMs + 20);
  deadlines.stop();
  t.is(clock.timers, 0);
});
