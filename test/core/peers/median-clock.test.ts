import test from 'ava';
import { MedianClock } from '../../../src/core/peers/median-clock.js';

const BOUND = 500_000;
const HOUR = 3_600_000_000;
const NOW = 9_000_000_000;

function heard(...others: number[]): MedianClock {
  const clock = new MedianClock(BOUND);
  others.forEach((other, index) => clock.heard(`n${index + 2}`, other, NOW, 1_000));
  return clock;
}

test('a forward clock jump is ignored immediately, without new peer readings', (t) => {
  t.is(heard(NOW, NOW).at(NOW + HOUR + 2_000, 1_002), NOW + 2_000);
  t.is(heard(NOW).at(NOW + HOUR, 1_000), NOW);
});

test('a clock that starts out fast is overridden by one or two peers', (t) => {
  t.is(heard(NOW - HOUR, NOW - HOUR).at(NOW, 1_000), NOW - HOUR);
  t.is(heard(NOW - HOUR).at(NOW, 1_000), NOW - HOUR);
});

test('a node uses its own clock unless it is far ahead of the median', (t) => {
  t.is(heard(NOW, NOW).at(NOW + BOUND, 1_000), NOW + BOUND);
  t.is(heard(NOW, NOW).at(NOW - HOUR, 1_000), NOW - HOUR);
  t.is(heard().at(NOW, 1_000), NOW);
  t.is(heard(NOW - HOUR, NOW).at(NOW, 1_000), NOW);
  t.is(heard(NOW + HOUR, NOW).at(NOW, 1_000), NOW);
});
