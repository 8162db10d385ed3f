/** Tests routing around a node that the other nodes have set aside. */
import test from 'ava';
import type { ClientEvent } from '../../../src/client/events.js';
import {
  answersAfter,
  askedOf,
  connected,
  createFixture,
  keyOf,
  opening,
  operationTimes,
  settled,
  type Connected,
} from '../client-fixture.js';
import { errorReply } from '../fake-cluster.js';
import { fc } from '../../property-testing.js';

const KEY = keyOf(['n1', 'n2', 'n3']);

function report({ cluster }: Connected, slowNode: string | undefined, ...nodes: readonly string[]): void {
  for (const node of nodes) {
    cluster.slowNodes.set(node, slowNode);
    cluster.announce(node);
  }
}

async function coordinator(here: Connected): Promise<string> {
  return (await settled(here, here.client.put(KEY, 1))).receipt.coordinator;
}

test('a client avoids the node that most nodes name, until they stop naming it', async (t) => {
  const here = await connected();
  answersAfter(here, { n1: 0, n2: 0, n3: 0 });
  report(here, 'n1', 'n3');
  t.is(await coordinator(here), 'n1');
  report(here, 'n1', 'n2');
  t.is(await coordinator(here), 'n2');
  t.is((await settled(here, here.client.get(KEY, { level: 'ONE' }))).receipt.coordinator, 'n2');
  report(here, undefined, 'n2');
  t.is(await coordinator(here), 'n1');
});

test('a write that waits at the slow node goes to the next replica at once, with the same operation ID', async (t) => {
  const here = await connected({ retryBudget: { tokens: 0 } });
  answersAfter(here, { n2: 0, n3: 0 });
  const write = here.client.put(KEY, 1);
  await here.clock.pass(200);
  report(here, 'n1', 'n2', 'n3');
  await here.clock.turn();
  t.is((await write).receipt.coordinator, 'n2');
  t.deepEqual(askedOf(here), { n1: 1, n2: 1 });
  t.is(new Set(operationTimes(here.cluster)).size, 1);
});

test('a waiting write goes to the next replica even if that one has a queue', async (t) => {
  const here = await connected();
  answersAfter(here, { n2: 0, n3: 0 });
  const write = here.client.put(KEY, 1);
  await here.clock.pass(200);
  here.cluster.pipeTo('n2').report({ queuedMs: 3, isWriting: false }, 0);
  report(here, 'n1', 'n2', 'n3');
  await here.clock.turn();
  t.deepEqual(askedOf(here), { n1: 1, n2: 1 });
  await settled(here, write);
});

test('a client without hedging leaves its waiting calls at the slow node, and sends new ones elsewhere', async (t) => {
  const here = await connected({ hedge: false });
  answersAfter(here, { n1: 450, n2: 0, n3: 0 });
  const write = here.client.put(KEY, 1);
  await here.clock.pass(200);
  report(here, 'n1', 'n2', 'n3');
  await settled(here, write);
  t.deepEqual(askedOf(here), { n1: 1 });
  t.is(await coordinator(here), 'n2');
});

test('a write is not copied in the second half of its timeout', async (t) => {
  const here = await connected();
  answersAfter(here, { n1: 450, n2: 0, n3: 0 });
  const write = here.client.put(KEY, 1, { timeoutMs: 600 });
  await here.clock.pass(400);
  report(here, 'n1', 'n2', 'n3');
  await settled(here, write);
  t.deepEqual(askedOf(here), { n1: 1 });
});

test('the slow node is still used when the others refuse', async (t) => {
  const here = await connected();
  answersAfter(here, { n1: 0 });
  const { script } = here.cluster;
  here.cluster.script = (node, request) => (node === 'n1' ? script!(node, request) : errorReply('OVERLOADED'));
  report(here, 'n1', 'n1', 'n2', 'n3');
  t.is(await coordinator(here), 'n1');
});

for (const [why, reporters] of [
  ['slow', ['n1', 'n2', 'n3']],
  ['minority', ['n2', 'n3']],
  ['unreachable', ['n2', 'n3']],
] as const)
  test(`the failover event tells a node that is set aside and ${why} from the others`, async (t) => {
    const here = await connected();
    const told: ClientEvent[] = [];
    here.client.onEvent((event) => event.kind === 'failover' && told.push(event));
    answersAfter(here, { n1: 0, n2: 0, n3: 0 });
    if (why === 'unreachable') here.cluster.frozen.add('n1');
    report(here, 'n1', ...reporters);
    for (let count = 0; count < 20; count += 1) await here.clock.pass(100).then(() => coordinator(here));
    t.deepEqual(told, [{ kind: 'failover', node: 'n1', to: 'n2', why }]);
  });

test('a busy client pings each node once a second, and four times while one link is slower', async (t) => {
  const fixture = createFixture();
  const here = { ...fixture, client: await settled(fixture, opening(fixture)) };
  const { cluster, clock, client } = here;
  answersAfter(here, { n1: 0, n2: 0, n3: 0 });
  const keys = [KEY, keyOf(['n2', 'n3', 'n1']), keyOf(['n3', 'n1', 'n2'])];
  const pingsOfN3In4s = async (n1DelayMs: number): Promise<number> => {
    let pings = 0;
    cluster.onPing = ({ address, events }) => {
      if (cluster.nodeAt(address) === 'n3') pings += 1;
      clock.setTimer(cluster.nodeAt(address) === 'n1' ? n1DelayMs : 0, () => events.echoed([], undefined, 0));
    };
    for (let count = 0; count < 80; count += 1) {
      await settled(here, Promise.all(keys.map((key) => client.put(key, count))));
      await clock.pass(50);
    }
    return pings;
  };
  t.is(await pingsOfN3In4s(0), 4);
  t.true((await pingsOfN3In4s(100)) >= 12);
  t.is(await coordinator(here), 'n2');
});

test('a slow link is avoided after two round trips and until it recovers, however long they take', async (t) => {
  await fc.assert(
    fc.property(fc.integer({ min: 50, max: 2_500 }), async (delayMs) => {
      const fixture = createFixture();
      const here = { ...fixture, client: await settled(fixture, opening(fixture)) };
      const { cluster, clock } = here;
      answersAfter(here, { n1: 0, n2: 0, n3: 0 });
      let n1DelayMs = 0;
      cluster.onPing = ({ address, events }) => {
        clock.setTimer(cluster.nodeAt(address) === 'n1' ? n1DelayMs : 0, () => events.echoed([], undefined, 0));
      };
      await clock.pass(2_000);
      n1DelayMs = delayMs;
      await clock.pass(2 * delayMs + 2_000);
      for (let count = 0; count < 60; count += 1) {
        t.is(await coordinator(here), 'n2', `${delayMs} ms`);
        await clock.pass(100);
      }
      n1DelayMs = 0;
      await clock.pass(15_000);
      t.is(await coordinator(here), 'n1', `${delayMs} ms`);
    }),
    { numRuns: 20 },
  );
});
