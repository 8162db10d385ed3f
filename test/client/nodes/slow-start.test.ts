/** Tests that a busy client ramps up its traffic to a restarted node gradually. */
import test from 'ava';
import { SLOW_START_MS } from '../../../src/core/defaults.js';
import type { Level } from '../../../src/core/level.js';
import { Ring } from '../../../src/core/placement/ring.js';
import { askedOf, connected, goodReply, settled, type Connected } from '../client-fixture.js';
import { errorReply } from '../fake-cluster.js';

const RING = new Ring({ nodes: ['n1', 'n2', 'n3'], replicas: 3 });
const KEYS = Array.from({ length: 3_000 }, (_, at) => `key-${at}`).filter((key) => RING.primary(key) === 'n1');

/** Drops the connection to n1 and waits a second for the client to reconnect. */
async function reconnected({ isRestarted }: { readonly isRestarted: boolean }): Promise<Connected> {
  const here = await connected();
  here.cluster.script = goodReply;
  if (isRestarted) here.cluster.incarnations.set('n1', '00000000000000dd');
  here.cluster.pipeTo('n1').lose('the other side closed it');
  await here.clock.pass(1_000);
  return here;
}

/** Concurrently writes keys whose primary is n1, and returns the fraction that was sent to n1. */
async function shareOfFirst(here: Connected, level: Level = 'QUORUM'): Promise<number> {
  here.cluster.received.length = 0;
  await settled(here, Promise.all(KEYS.map((key) => here.client.put(key, 1, { level }))), 1);
  return (askedOf(here)['n1'] ?? 0) / KEYS.length;
}

test('traffic to a restarted node grows gradually to its full share', async (t) => {
  const here = await reconnected({ isRestarted: true });
  const first = await shareOfFirst(here);
  t.true(first > 0 && first < 0.05, String(first));
  await here.clock.pass(SLOW_START_MS / 2);
  const halfway = await shareOfFirst(here);
  t.true(halfway > 0.2 && halfway < 0.4, String(halfway));
  await here.clock.pass(SLOW_START_MS / 2);
  t.is(await shareOfFirst(here), 1);
});

test('the traffic ramp-up begins when a restarted node starts to accept requests', async (t) => {
  const here = await reconnected({ isRestarted: true });
  await here.clock.pass(SLOW_START_MS * 0.8);
  here.cluster.script = (node, request) => (node === 'n1' ? errorReply('UNAVAILABLE') : goodReply(node, request));
  await settled(here, here.client.put(KEYS[0]!, 1));
  here.cluster.script = goodReply;
  await here.clock.pass(SLOW_START_MS / 4);
  t.true((await shareOfFirst(here)) < 0.15);
});

test('traffic to a restarted node is not limited under light load, at level ONE, or if the other replicas are down', async (t) => {
  const here = await reconnected({ isRestarted: true });
  for (const key of KEYS.slice(0, 20)) t.is((await settled(here, here.client.put(key, 1))).receipt.coordinator, 'n1');
  t.is(await shareOfFirst(here, 'ONE'), 1);
  for (const node of ['n2', 'n3']) {
    here.cluster.down.add(node);
    here.cluster.pipeTo(node).lose('the other side closed it');
  }
  t.is(await shareOfFirst(here), 1);
});

test('a node that reconnects without restarting gets its full traffic immediately', async (t) => {
  t.is(await shareOfFirst(await reconnected({ isRestarted: false })), 1);
});
