import test from 'ava';
import { ClusterClock } from '../../src/client/cluster-clock.js';

const CLIENT = { node: 'client', incarnation: '00000000000000cc' };
const T0 = 1_700_000_000_000_000;

test('cluster time is a node’s time plus the elapsed time, independent of the local clock', (t) => {
  const clock = new ClusterClock(CLIENT, () => '00000000000000dd');
  clock.learn('n1', { sentMs: 100, receivedMs: 100, clock: T0 });
  const { time } = clock.mint(350);
  t.true(time >= T0 + 250_000 && time <= T0 + 250_010, `${time - T0}`);
});

test('operation IDs are well-formed, increase, and identify the client', (t) => {
  const clock = new ClusterClock(CLIENT, () => '00000000000000dd');
  clock.learn('n1', { sentMs: 0, receivedMs: 1, clock: T0 });
  const first = clock.mint(5);
  const second = clock.mint(5);
  const third = clock.mint(2);
  t.like(first, { ...CLIENT, sub: 0 });
  t.true(Number.isSafeInteger(first.time));
  t.true(second.time > first.time && third.time > second.time);
});

test('the clock sample with the shortest round trip is used', (t) => {
  const clock = new ClusterClock(CLIENT, () => '00000000000000dd');
  clock.learn('n1', { sentMs: 0, receivedMs: 2, clock: T0 });
  // The reply took 98 ms on the way back, so this sample alone would underestimate the node's clock by 49 ms.
  clock.learn('n1', { sentMs: 100, receivedMs: 200, clock: T0 + 101_000 });
  const { time } = clock.mint(300);
  t.true(Math.abs(time - (T0 + 299_000)) <= 10, `${time - T0}`);
});

test('a time that a node announces moves the estimate forward after a jump, and never back', (t) => {
  const clock = new ClusterClock(CLIENT, () => '00000000000000dd');
  clock.learn('n1', { sentMs: 0, receivedMs: 0, clock: T0 });
  clock.learnAtLeast('n1', T0, 5_000);
  t.is(clock.estimateMs(5_000), T0 / 1_000 + 5_000);
  clock.learnAtLeast('n1', T0 + 3_600_000_000, 6_000);
  t.is(clock.estimateMs(6_000), T0 / 1_000 + 3_600_000);
});

test('a step in a node’s clock is adopted immediately', (t) => {
  const clock = new ClusterClock(CLIENT, () => '00000000000000dd');
  clock.learn('n1', { sentMs: 0, receivedMs: 1, clock: T0 });
  clock.learn('n1', { sentMs: 10, receivedMs: 60, clock: T0 + 3_600_000_000 });
  t.true(clock.mint(70).time > T0 + 3_600_000_000);
});

test('one node of three with a fast clock does not determine the estimated cluster time', (t) => {
  const clock = new ClusterClock(CLIENT, () => '00000000000000dd');
  clock.learn('n1', { sentMs: 0, receivedMs: 0, clock: T0 });
  clock.learn('n2', { sentMs: 0, receivedMs: 0, clock: T0 + 10_000 });
  clock.learn('n3', { sentMs: 0, receivedMs: 0, clock: T0 + 60_000_000 });
  const { time } = clock.mint(0);
  t.true(time <= T0 + 10_010, `${time - T0}`);
});

test('timestamps are adopted only within the allowed clock skew', (t) => {
  const clock = new ClusterClock(CLIENT, () => '00000000000000dd');
  clock.learn('n1', { sentMs: 0, receivedMs: 0, clock: T0 });
  t.true(clock.advancePast(T0 + 500_000, 0));
  t.is(clock.mint(0).time, T0 + 500_001);
  t.false(clock.advancePast(T0 + 500_002, 0));
  t.is(clock.mint(0).time, T0 + 500_002);
  t.true(clock.advancePast(T0 + 1, 0), 'an earlier timestamp is already covered');
});

test('out-of-range clock readings and timestamps are ignored', (t) => {
  const clock = new ClusterClock(CLIENT, () => '00000000000000dd');
  clock.learn('n1', { sentMs: 0, receivedMs: 0, clock: T0 });
  for (const wrong of [NaN, Infinity, -1, 0, 1.5, 9e15]) clock.learn('n1', { sentMs: 1, receivedMs: 1, clock: wrong });
  t.true(clock.advancePast(NaN, 0));
  t.false(clock.advancePast(Infinity, 0));
  t.is(clock.mint(0).time, T0 + 1);
});

test('after the cluster’s clocks are set back, operation IDs use the new time and a new random client ID', (t) => {
  const clock = new ClusterClock(CLIENT, () => '00000000000000dd');
  clock.learn('n1', { sentMs: 0, receivedMs: 0, clock: T0 + 3_600_000_000 });
  t.is(clock.mint(0).incarnation, CLIENT.incarnation);
  clock.learn('n1', { sentMs: 10, receivedMs: 10, clock: T0 });
  const { time, incarnation } = clock.mint(10);
  t.is(time, T0);
  t.is(incarnation, '00000000000000dd');
  t.true(clock.mint(10).time > time);
});

test('the wall clock decides between two nodes that disagree, unless one of them is disconnected', (t) => {
  for (const errorMs of [-5_000, 5_000]) {
    const clock = new ClusterClock(CLIENT, () => '00000000000000dd');
    const exchange = { sentMs: 0, receivedMs: 0, wallClock: T0 };
    clock.learn('n1', { ...exchange, clock: T0 });
    clock.learn('n2', { ...exchange, clock: T0 + errorMs * 1_000 });
    t.is(clock.estimateMs(0), T0 / 1_000);
    clock.forget('n1');
    clock.learn('n2', { ...exchange, clock: T0 + errorMs * 1_000 });
    t.is(clock.estimateMs(0), T0 / 1_000 + errorMs);
  }
});

test('idle nodes do not outvote the one that answers after days of drift, but still outvote a wrong one', (t) => {
  const clock = new ClusterClock(CLIENT, () => '00000000000000dd');
  for (const node of ['n1', 'n2', 'n3']) clock.learn(node, { sentMs: 0, receivedMs: 0, clock: T0 });
  clock.learn('n1', { sentMs: 1_000, receivedMs: 1_000, clock: T0 - 3_600_000_000 });
  t.true(Math.abs(clock.estimateMs(1_000) - (T0 / 1_000 + 1_000)) <= 1);
  const laterMs = 3 * 86_400_000;
  clock.learn('n2', { sentMs: laterMs, receivedMs: laterMs, clock: T0 + (laterMs - 12_000) * 1_000 });
  t.is(clock.estimateMs(laterMs), T0 / 1_000 + laterMs - 12_000);
});

test('a reply that waited in the socket during a sleep does not set the time back', (t) => {
  let [monotonicMs, wall] = [0, T0];
  const machine = { monotonicMs: () => monotonicMs, physicalMicros: () => wall };
  const clock = new ClusterClock(CLIENT, () => '00000000000000dd', machine);
  clock.learn('n1', { sentMs: 0, receivedMs: 0, clock: T0 });
  [monotonicMs, wall] = [2, T0 + 12_002_000];
  clock.learn('n1', { sentMs: 1, receivedMs: 2, clock: T0 + 1_500, wallClock: wall });
  t.is(clock.mint(2).time, wall);
});
