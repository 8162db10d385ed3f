import test from 'ava';
import { MajorityClock } from '../../../src/core/peers/majority-clock.js';

const BOUND = 500_000;
const HOUR = 3_600_000_000;
const NOW = 90_000_000_000;
const AT_MS = 1_000;

/** A clock of n1, which shows NOW, in a cluster of `size` nodes. `others` are the readings of n2, n3 and so on. */
function heard(size: number, others: number[], onJump = (): void => undefined): MajorityClock {
  const voters = Array.from({ length: size }, (_, index) => `n${index + 1}`);
  const clock = new MajorityClock('n1', () => voters, onJump);
  others.forEach((other, index) =>
    clock.heard(`n${index + 2}`, { sentMs: AT_MS, receivedMs: AT_MS, clock: other, wallClock: NOW }),
  );
  return clock;
}

test('the time is the one that a majority has reached, and the latest is the one that it has not passed', (t) => {
  const cases: [size: number, others: number[], now: number, latest: number | undefined][] = [
    [1, [], NOW, NOW],
    [2, [], NOW, undefined],
    [2, [NOW - HOUR], NOW - HOUR, NOW],
    [3, [], NOW, undefined],
    [3, [NOW + HOUR], NOW, NOW + HOUR],
    [3, [NOW - HOUR], NOW - HOUR, NOW],
    [3, [NOW + HOUR, NOW + HOUR], NOW + HOUR, NOW + HOUR],
    [3, [NOW - HOUR, NOW - HOUR], NOW - HOUR, NOW - HOUR],
    [3, [NOW - HOUR, NOW + HOUR], NOW, NOW],
    [3, [NOW - BOUND, NOW - BOUND], NOW, NOW],
    [5, [NOW], NOW, undefined],
    [5, [NOW, NOW - HOUR], NOW - HOUR, NOW],
    [5, [NOW, NOW - HOUR, NOW - HOUR, NOW - HOUR], NOW - HOUR, NOW - HOUR],
  ];
  for (const [size, others, now, latest] of cases)
    t.like(heard(size, others).read(AT_MS, NOW), { now, latest }, `${size} nodes: ${others.join()}`);
});

test('a jump of the local clock is overruled at once, and is no jump of the time', (t) => {
  for (const by of [HOUR, -HOUR])
    t.is(heard(3, [NOW, NOW], () => t.fail()).now(AT_MS + 2, NOW + by + 2_000), NOW + 2_000);
});

test('adopting the time of the majority is reported as a jump', (t) => {
  let jumps = 0;
  heard(3, [NOW + HOUR, NOW + HOUR], () => (jumps += 1));
  t.is(jumps, 1);
});

test('a forward jump may be a suspension of the machine, until a peer shows that no time has passed', (t) => {
  const clock = heard(3, [NOW, NOW]);
  t.like(clock.read(AT_MS, NOW + HOUR), { now: NOW, latest: NOW + HOUR });
  clock.heard('n2', { sentMs: AT_MS, receivedMs: AT_MS, clock: NOW, wallClock: NOW + HOUR });
  t.like(clock.read(AT_MS, NOW + HOUR), { now: NOW, latest: NOW });
});

test('heartbeat replies that wait for seconds do not overrule a correct clock', (t) => {
  const clock = heard(3, []);
  for (const peer of ['n2', 'n3'])
    clock.heard(peer, { sentMs: AT_MS, receivedMs: AT_MS + 4_000, clock: NOW, wallClock: NOW + 4_000_000 });
  t.is(clock.now(AT_MS + 4_000, NOW + 4_000_000), NOW + 4_000_000);
});
