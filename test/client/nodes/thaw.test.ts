/** A client process that was frozen while a firewall forgot its connections. */
import test from 'ava';
import type { MutateRequest } from '../../../src/core/requests/request.js';
import { connected, createFixture, goodReply, keyOf, opening, settled, type Connected } from '../client-fixture.js';
import type { FakePipe } from '../fake-cluster.js';

const KEY = keyOf(['n1', 'n2', 'n3']);
const FROZEN_MS = 60_000;

/** What a forgotten connection does when the client sends on it. */
const FAULTS = {
  silence: () => undefined,
  reset: ({ clock }: Connected, pipe: FakePipe) => clock.defer(() => pipe.lose('connection reset')),
};

async function idle(options: Parameters<typeof connected>[0] = {}): Promise<Connected> {
  const here = await connected(options);
  here.cluster.script = goodReply;
  await here.clock.pass(1_100);
  return here;
}

/** Breaks the open connections. New ones work. */
function forget(here: Connected, fault: keyof typeof FAULTS): void {
  for (const pipe of here.cluster.pipes) {
    pipe.echo = () => FAULTS[fault](here, pipe);
    pipe.send = (batch) => {
      pipe.batches.push(batch);
      FAULTS[fault](here, pipe);
    };
  }
}

for (const fault of ['silence', 'reset'] as const) {
  for (const [title, options, count] of [
    ['one call of each kind', {}, 1],
    ['a burst', {}, 200],
    ['calls with a short attempt timeout', { attemptTimeoutMs: 50 }, 1],
    ['calls to a single node', { nodes: ['n1'], replicas: 1 }, 1],
  ] as const) {
    test(`after a thaw, ${title} can succeed within a second despite ${fault}`, async (t) => {
      const here = await idle(options);
      const { client, clock } = here;
      forget(here, fault);
      clock.nowMs += FROZEN_MS;
      const thawedMs = clock.nowMs;
      const keys = Array.from({ length: count }, (_, index) => `key ${index}`);
      await settled(here, Promise.all(keys.flatMap((key) => [client.get(key), client.put(key, 1)])));
      t.true(clock.nowMs - thawedMs < 1_000, `${clock.nowMs - thawedMs} ms`);
      t.true(client.breakers.every(({ state }) => state.kind === 'closed'));
    });
  }
}

test('a pause of the process while it connects does not use up the time to connect', async (t) => {
  const here = createFixture();
  const open = here.cluster.open.bind(here.cluster);
  // The nodes answer only once the process runs again, because a handshake needs several turns of the event loop.
  here.cluster.open = (address, client, events) => {
    const opened = events.opened.bind(events);
    events.opened = (hello) => void here.clock.setTimer(FROZEN_MS + 100, () => opened(hello));
    return open(address, client, events);
  };
  const connecting = opening(here);
  await here.clock.turn();
  here.clock.nowMs += FROZEN_MS;
  const client = await settled(here, connecting);
  t.like(client.metrics().nodes, [{ connected: true }]);
});

test('a write that was sent on a forgotten connection is repeated with the same operation ID', async (t) => {
  const here = await idle();
  forget(here, 'silence');
  here.clock.nowMs += FROZEN_MS;
  await settled(here, here.client.put(KEY, 1));
  const sent = here.cluster.pipes.flatMap(({ requests }) => requests.map(({ request }) => request as MutateRequest));
  t.true(sent.length > 1);
  for (const { operation } of sent) t.deepEqual(operation.id, sent[0]!.operation.id);
});

test('a suspend that only the wall clock shows counts as a freeze', async (t) => {
  const here = await idle();
  const { clock } = here;
  const wallMicros = clock.physicalMicros.bind(clock);
  forget(here, 'silence');
  clock.physicalMicros = () => wallMicros() + FROZEN_MS * 1_000;
  await t.notThrowsAsync(settled(here, here.client.put(KEY, 1, { timeoutMs: 1_500 })));
});

test('data that arrived before the connection was forgotten does not prove that it works', async (t) => {
  const here = await idle();
  const old = [...here.cluster.pipes];
  forget(here, 'silence');
  await here.clock.pass(500);
  here.clock.nowMs += FROZEN_MS;
  await here.clock.pass(0);
  for (const pipe of old) pipe.events.echoed([0]);
  await t.notThrowsAsync(settled(here, here.client.put(KEY, 1, { timeoutMs: 1_500 })));
});

test('a connection that answers after a thaw is kept, and has its usual time limit again', async (t) => {
  const here = await idle();
  here.clock.nowMs += FROZEN_MS;
  await here.clock.pass(600);
  here.cluster.frozen.add('n1');
  await here.clock.pass(2_000);
  t.false(here.cluster.pipes.some(({ isClosed }) => isClosed));
});
