import test from 'ava';
import { PauseAwareClock } from '../../../src/core/peers/pause-aware-clock.js';

test('with regular ticks, the pause-aware clock follows real time', (t) => {
  const clock = new PauseAwareClock(400);
  for (let ms = 0; ms <= 2_000; ms += 100) clock.tick(5_000 + ms);
  t.is(clock.at(7_050), 2_050);
});

test('the pause-aware clock excludes a process pause, both before and after the next tick', (t) => {
  const clock = new PauseAwareClock(400);
  clock.tick(1_000);
  clock.tick(1_100);
  t.is(clock.at(61_100), 500);
  clock.tick(61_100);
  t.is(clock.at(61_150), 550);
});

test('the pause-aware clock never goes backwards', (t) => {
  const clock = new PauseAwareClock(400);
  clock.tick(1_000);
  clock.tick(1_200);
  clock.tick(900);
  t.is(clock.at(900), 200);
  t.is(clock.at(1_000), 300);
});
