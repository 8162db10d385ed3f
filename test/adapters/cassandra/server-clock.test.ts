import test from 'ava';
import type { CqlSession } from '../../../src/adapters/cassandra/cql.js';
import { ServerClock } from '../../../src/adapters/cassandra/server-clock.js';
import { FakeClock } from '../../client/fake-clock.js';

/** A server whose clock is `aheadMs` ahead of the client's. A request takes 1 ms, and its response `backMs`. */
function setUp(aheadMs: number) {
  const clock = new FakeClock();
  const server = { aheadMs, backMs: 1, asked: 0 };
  const cql = {
    async run() {
      server.asked += 1;
      clock.nowMs += 1;
      const now = BigInt(clock.physicalMicros() / 1_000 + server.aheadMs);
      clock.nowMs += server.backMs;
      return { rows: [{ now }], coordinator: '' };
    },
  } as unknown as CqlSession;
  const time = new ServerClock(clock);
  const errorMs = (): number => Math.abs((time.now() - clock.physicalMicros()) / 1_000 - server.aheadMs);
  return { clock, server, cql, time, errorMs };
}

for (const aheadMs of [0, 60_000, -60_000]) {
  test(`a delayed response does not move the estimate of a server clock that is ${aheadMs} ms ahead`, async (t) => {
    const { clock, server, cql, time, errorMs } = setUp(aheadMs);
    await time.calibrate(cql, 1_000);
    const before = errorMs();
    t.true(before <= (aheadMs === 0 ? 0 : 2), `${before}`);
    clock.nowMs += 3_600_000;
    server.backMs = 50;
    await time.check(cql, 1_000);
    t.is(errorMs(), before);
  });
}

test('a write-only client adjusts to forward and backward jumps of the server clock', async (t) => {
  const { clock, server, cql, time, errorMs } = setUp(0);
  for (const aheadMs of [5_000, -5_000]) {
    server.aheadMs = aheadMs;
    clock.nowMs += 1_000;
    time.keepFresh(cql);
    time.keepFresh(cql);
    await clock.turn();
    t.true(errorMs() <= 2, `${errorMs()}`);
  }
  t.is(server.asked, 2);
});
