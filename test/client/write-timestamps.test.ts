/** A last-writer-wins write loses to an earlier write if its timestamp is behind the cluster's time. */
import test from 'ava';
import type { MutateRequest } from '../../src/core/requests/request.js';
import { answersAfter, connected, opening, settled, createFixture, type ClientFixture } from './client-fixture.js';
import { valueReply } from './fake-cluster.js';

/** Returns by how many milliseconds the last write's timestamp is off. Call it before the time advances. */
function errorMs({ cluster, clock }: ClientFixture, aheadMs: number): number {
  const { request } = cluster.received.findLast((one) => one.request.kind === 'mutate')!;
  const { time } = (request as MutateRequest).operation.id;
  return Math.abs((time - clock.physicalMicros()) / 1_000 - aheadMs);
}

for (const aheadMs of [0, 60_000]) {
  for (const idleMs of [0, 600_000]) {
    test(`a late reply does not set timestamps back (nodes ${aheadMs} ms ahead, idle for ${idleMs} ms)`, async (t) => {
      const here = createFixture({ nodes: ['n1'], replicas: 1 });
      const { cluster, clock } = here;
      cluster.clockAhead.set('n1', aheadMs * 1_000);
      const client = await settled(here, opening(here), 0);
      await clock.pass(idleMs);
      cluster.script = undefined;
      const reading = client.get('k', { level: 'ONE' });
      await clock.turn();
      const { pipe, sent } = cluster.received.at(-1)!;
      const repliedAt = cluster.clockOf(pipe.address);
      clock.nowMs += 50;
      pipe.events.replied([{ id: sent.id, reply: valueReply(null) }], repliedAt);
      await settled(here, reading, 0);

      answersAfter(here, { n1: 0 });
      await settled(here, client.put('k', 1, { level: 'ONE' }), 0);
      t.true(errorMs(here, aheadMs) < 1, `${errorMs(here, aheadMs)}`);
    });
  }
}

test('a write after the caller blocked the event loop has the present time', async (t) => {
  const here = await connected();
  answersAfter(here, { n1: 0, n2: 0, n3: 0 });
  const reading = here.client.get('k', { level: 'ONE' });
  here.clock.nowMs += 50;
  await settled(here, Promise.all([reading, here.client.put('k', 1, { level: 'ONE' })]), 0);
  t.true(errorMs(here, 0) < 1, `${errorMs(here, 0)}`);
});

test('a slow handshake does not put the first write in the future', async (t) => {
  const here = createFixture({ nodes: ['n1'], replicas: 1 });
  const connecting = opening(here);
  here.clock.nowMs += 80;
  const client = await settled(here, connecting, 0);
  answersAfter(here, { n1: 0 });
  await settled(here, client.put('k', 1, { level: 'ONE' }), 0);
  t.true(errorMs(here, 0) < 1, `${errorMs(here, 0)}`);
});
