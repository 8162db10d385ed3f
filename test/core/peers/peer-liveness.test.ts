import test from 'ava';
import { nextFailureCount, PeerLiveness, probationMs } from '../../../src/core/peers/peer-liveness.js';
import { fc } from '../../property-testing.js';

const HEARTBEAT = 100;

/** A peer that has answered every heartbeat since 0, up to and including `untilMs`. */
function steady(untilMs: number, peer = up(0)): PeerLiveness {
  beats(peer, HEARTBEAT, untilMs);
  return peer;
}

function up(nowMs: number): PeerLiveness {
  const peer = new PeerLiveness(nowMs);
  peer.linkUp(nowMs);
  return peer;
}

function beats(peer: PeerLiveness, fromMs: number, toMs: number): void {
  for (let ms = fromMs; ms <= toMs; ms += HEARTBEAT) peer.heartbeat(ms);
}

/** Returns the first time at or after `fromMs` at which the predicate is true. */
function firstMs(fromMs: number, holds: (nowMs: number) => boolean): number {
  for (let ms = fromMs; ms < fromMs + 20_000; ms += 1) if (holds(ms)) return ms;
  return Infinity;
}

test('a peer that never connects is unreachable and eventually dead', (t) => {
  const peer = new PeerLiveness(0);
  t.is(peer.verdict(0), 'suspected');
  t.is(peer.verdict(4_999), 'suspected');
  t.is(peer.verdict(5_000), 'dead');
});

test('a peer is trusted immediately on its first connection', (t) => {
  t.is(up(50).verdict(50), 'alive');
});

test('a silent peer is suspected after at least five missed heartbeats and within a second', (t) => {
  const peer = steady(5_000);
  const lostAfter = firstMs(5_000, (ms) => !peer.reachable(ms)) - 5_000;
  t.true(lostAfter >= 500 && lostAfter < 1_000, `${lostAfter}`);
  t.is(peer.verdict(5_999), 'suspected');
  t.is(peer.verdict(9_999), 'suspected');
  t.is(peer.verdict(10_000), 'dead');
});

test('a silence right after the link came up is suspected within a second too', (t) => {
  const peer = up(0);
  t.is(peer.verdict(999), 'alive');
  t.is(peer.verdict(1_000), 'suspected');
});

test('for any heartbeat history, a one-second silence is suspected and a short one is not', async (t) => {
  await fc.assert(
    fc.property(fc.array(fc.integer({ min: 1, max: 499 }), { maxLength: 60 }), (intervals) => {
      const peer = up(0);
      let now = 0;
      for (const interval of intervals) {
        now += interval;
        t.is(peer.verdict(now), 'alive');
        peer.heartbeat(now);
      }
      t.is(peer.verdict(now + 499), 'alive');
      t.is(peer.verdict(now + 1_000), 'suspected');
    }),
  );
});

test('a peer with irregular heartbeats is suspected later than one with regular heartbeats', (t) => {
  const unsteady = up(0);
  let now = 0;
  for (let i = 0; i < 40; i += 1) {
    now += i % 2 === 0 ? 50 : 350;
    unsteady.heartbeat(now);
  }
  const lostAfter = firstMs(now, (ms) => !unsteady.reachable(ms)) - now;
  const calm = steady(5_000);
  t.true(lostAfter > firstMs(5_000, (ms) => !calm.reachable(ms)) - 5_000, `${lostAfter}`);
});

test('non-heartbeat replies show that a peer is alive but do not affect the heartbeat statistics', (t) => {
  const peer = steady(5_000);
  for (let ms = 5_000; ms < 6_000; ms += 1) peer.heard(ms);
  t.is(peer.verdict(6_400), 'alive');
});

test('a closed link makes the peer unreachable immediately, and dead later', (t) => {
  const peer = steady(5_000);
  peer.linkDown();
  t.is(peer.verdict(5_000), 'suspected');
  t.is(peer.verdict(10_000), 'dead');
  t.is(peer.phi(5_000), Infinity);
});

test('a peer marked dead stays dead when its unresponsive connection closes', (t) => {
  const peer = steady(1_000);
  t.is(peer.verdict(6_500), 'dead');
  peer.linkDown();
  t.is(peer.verdict(6_500), 'dead');
});

test('after one failure, a peer is used again within a few heartbeats', (t) => {
  const peer = steady(5_000);
  beats(peer, 65_000, 65_400);
  const backAfter = firstMs(65_000, (ms) => peer.reachable(ms)) - 65_000;
  t.true(backAfter > 0 && backAfter <= 300, `${backAfter}`);
});

test('after a link was lost and opened again, it is used within a few heartbeats', (t) => {
  const peer = steady(5_000);
  peer.linkDown();
  peer.linkUp(7_000);
  beats(peer, 7_100, 7_500);
  const backAfter = firstMs(7_000, (ms) => peer.reachable(ms)) - 7_000;
  t.true(backAfter > 0 && backAfter <= 300, `${backAfter}`);
});

test('a silence and a closed link together count as one failure', (t) => {
  const silent = steady(5_000);
  silent.linkDown();
  silent.linkUp(9_000);
  t.is(silent.losses, 1);
  silent.linkDown();
  silent.linkDown();
  t.is(silent.losses, 2);
});

test('a flapping link changes status less and less often, and recovers within two seconds', (t) => {
  const peer = up(0);
  let now = 0;
  let changes = 0;
  let last = peer.verdict(now) === 'alive';
  const look = (): void => {
    const alive = peer.verdict(now) === 'alive';
    if (alive !== last) changes += 1;
    last = alive;
  };
  // Up for 500 ms and down for 100 ms, repeated for a minute.
  for (let flap = 0; flap < 100; flap += 1) {
    for (let i = 0; i < 5; i += 1) {
      now += HEARTBEAT;
      peer.heartbeat(now);
      look();
    }
    peer.linkDown();
    look();
    now += HEARTBEAT;
    peer.linkUp(now);
    look();
  }
  t.true(changes <= 5, `${changes} changes`);
  beats(peer, now + HEARTBEAT, now + 3_000);
  const backAfter = firstMs(now, (ms) => peer.reachable(ms)) - now;
  t.true(backAfter <= 1_700, `${backAfter}`);
});

test('if a recovering peer falls silent, the wait before it is trusted starts again', (t) => {
  const peer = steady(5_000);
  for (const at of [7_000, 8_000]) {
    peer.linkDown();
    peer.linkUp(at);
  }
  peer.heartbeat(8_100);
  peer.heartbeat(8_600);
  t.is(peer.verdict(8_900), 'suspected');
  peer.heartbeat(8_900);
  t.is(peer.verdict(9_000), 'alive');
});

const probation = [
  { losses: 0, expected: 0 },
  { losses: 1, expected: 200 },
  { losses: 2, expected: 400 },
  { losses: 3, expected: 800 },
  { losses: 4, expected: 1_500 },
  { losses: 50, expected: 1_500 },
];
for (const { losses, expected } of probation) {
  test(`after ${losses} failures, a link must stay healthy for ${expected} ms to be trusted`, (t) => {
    t.is(probationMs(losses), expected);
  });
}

const forgiven = [
  { losses: 0, goodMs: 0, expected: 1 },
  { losses: 3, goodMs: 9_999, expected: 4 },
  { losses: 3, goodMs: 10_000, expected: 3 },
  { losses: 3, goodMs: 25_000, expected: 2 },
  { losses: 3, goodMs: 3_600_000, expected: 1 },
];
for (const { losses, goodMs, expected } of forgiven) {
  test(`a link failure after ${goodMs} healthy ms changes the failure count from ${losses} to ${expected}`, (t) => {
    t.is(nextFailureCount(losses, goodMs), expected);
  });
}
