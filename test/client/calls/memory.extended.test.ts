import { setImmediate } from 'node:timers/promises';
import { queryObjects } from 'node:v8';
import test from 'ava';
import type { Hello, Pipe, PipeEvents, PipeRequest, PipeTransport } from '../../../src/ports/pipe.js';
import { hmacCursorSigner } from '../../../src/adapters/system/cursor-signing.js';
import { MsgpackValueCodec } from '../../../src/adapters/wire/value-codec.js';
import { Client } from '../../../src/client/client.js';
import { settingsOf } from '../../../src/client/calls/settings.js';
import { ListEntry } from '../../../src/client/timer-wheel.js';
import { HALF, NO_CHANGES } from '../client-fixture.js';
import { FakeClock } from '../fake-clock.js';
import { mutated } from '../fake-cluster.js';

const IN_FLIGHT = 10_000;
/** The number of concurrent calls in the leak tests, which a new client sends at once. */
const MEASURED = 1_900;
const VALUE = new Uint8Array(100);

/** Fake nodes that either discard requests or answer them on demand. */
class Forgetful implements PipeTransport {
  asked: { readonly events: PipeEvents; readonly request: PipeRequest }[] = [];
  isKeeping = false;
  onRequest: ((request: PipeRequest) => void) | undefined;

  constructor(private readonly clock: FakeClock) {}

  open(address: string, _client: unknown, events: PipeEvents): Pipe {
    this.clock.defer(() => events.opened(this.#hello(address)));
    const send = (batch: readonly PipeRequest[]): void => {
      for (const request of batch) this.onRequest?.(request);
      if (this.isKeeping) for (const request of batch) this.asked.push({ events, request });
    };
    return { send, echo: (batch) => events.echoed(batch.map(({ id }) => id)), queuedBytes: 0, close: () => undefined };
  }

  answer(): void {
    const { asked } = this;
    this.asked = [];
    for (const { events, request } of asked) {
      events.replied([{ id: request.id, reply: mutated(request.request) }], this.clock.physicalMicros());
    }
  }

  #hello(address: string): Hello {
    const nodes = ['n1', 'n2', 'n3'].map((id) => ({ id, address: `${id}:7401` }));
    const process = { node: address.slice(0, 2), incarnation: '00000000000000bb' };
    const clock = this.clock.physicalMicros();
    return {
      cluster: 'test',
      process,
      policy: 'PC/EC',
      policyEpoch: 1,
      replicas: 3,
      nodes,
      move: null,
      membersEpoch: 1,
      clock,
    };
  }
}

async function forgetful(): Promise<{ client: Client; clock: FakeClock; nodes: Forgetful }> {
  const clock = new FakeClock();
  const nodes = new Forgetful(clock);
  const values = { codec: new MsgpackValueCodec(), seal: hmacCursorSigner };
  const deps = { transport: nodes, changes: NO_CHANGES, clock, random: HALF, ...values };
  const opening = Client.open(settingsOf({ breaker: false }, [{ address: 'n1:7401' }]), deps);
  await clock.turn();
  return { client: await opening, clock, nodes };
}

/** Collects garbage, then counts the reachable calls and other entries of the client's timers and queues. */
async function countEntries(): Promise<number> {
  // A WeakRef keeps its target alive until the current task ends.
  await setImmediate();
  return queryObjects(ListEntry, { format: 'count' });
}

/** The client may keep its latest few objects. A leak keeps at least one for each of the `MEASURED` calls. */
const RETAINED_MAX = 40;

for (const outcome of ['OK', 'OUTCOME_UNKNOWN', 'ABORTED']) {
  test.serial(`calls that end with ${outcome} release their entries, requests, promises and results`, async (t) => {
    const { client, clock, nodes } = await forgetful();
    // The head of each empty list is an entry too.
    const idleEntries = await countEntries();
    const tracked: WeakRef<object>[] = [];
    const track = (object: object): void => void tracked.push(new WeakRef(object));
    nodes.isKeeping = outcome === 'OK';
    nodes.onRequest = ({ request }) => track(request);
    const outcomes: string[] = [];
    const ended = (result: object): void => {
      track(result);
      outcomes.push('code' in result ? String(result.code) : 'OK');
    };
    const controller = new AbortController();
    for (let i = 0; i < MEASURED; i += 1) {
      const call = client.put(`k${i}`, VALUE, { timeoutMs: 900, signal: controller.signal });
      track(call);
      call.then(ended, ended);
    }
    await clock.turn();
    if (outcome === 'OK') {
      t.true((await countEntries()) >= MEASURED, 'calls in flight are counted');
      nodes.answer();
    }
    if (outcome === 'ABORTED') controller.abort();
    await clock.pass(outcome === 'OK' ? 0 : 2_000);
    t.is(outcomes.length, MEASURED);
    t.deepEqual([...new Set(outcomes)], [outcome]);

    const entries = (await countEntries()) - idleEntries;
    const objects = tracked.filter((reference) => reference.deref() !== undefined).length;
    t.true(Math.max(entries, objects) <= RETAINED_MAX, `${entries} entries and ${objects} other objects are retained`);
    await client.close();
  });
}

test.serial('the queue of waiting calls is bounded, and further calls are refused', async (t) => {
  const { client, clock, nodes } = await forgetful();
  nodes.isKeeping = true;
  let refused = 0;
  const calls = Array.from({ length: 130_000 }, () =>
    client.put('k', VALUE).catch((error: unknown) => {
      if ((error as { code?: string }).code === 'OVERLOADED') refused += 1;
    }),
  );
  await clock.turn();
  t.true(nodes.asked.length <= IN_FLIGHT);
  t.is(refused, 130_000 - 100_000 - IN_FLIGHT);
  for (let i = 0; i < 200 && nodes.asked.length > 0; i += 1) {
    nodes.answer();
    await clock.turn();
  }
  await Promise.all(calls);
  await client.close();
});
