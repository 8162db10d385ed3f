import test from 'ava';
import { MsgpackValueCodec } from '../../../src/adapters/wire/value-codec.js';
import { deepCopy } from '../../../src/client/calls/copy-arguments.js';
import type { Client } from '../../../src/client/client.js';
import type { StandardSchema } from '../../../src/client/collections/standard-schema.js';
import type { Level } from '../../../src/core/level.js';
import { connected, fails, goodReply, settled, type ClientFixture } from '../client-fixture.js';
import { errorReply } from '../fake-cluster.js';

/** A schema that accepts every value: bytes synchronously, other values asynchronously. */
const SCHEMA: StandardSchema = {
  '~standard': {
    version: 1,
    vendor: 'test',
    validate: (value) => (value instanceof Uint8Array ? { value } : Promise.resolve({ value })),
  },
};

const STORES = {
  client: (client: Client) => client,
  collection: (client: Client) => client.collection('c/'),
  'collection with an asynchronous schema': (client: Client) => client.collection('c/', SCHEMA),
};

function putsSent({ cluster }: ClientFixture): Map<string, unknown> {
  const codec = new MsgpackValueCodec();
  const puts = new Map<string, unknown>();
  for (const { request } of cluster.received) {
    if (request.kind !== 'mutate' || request.operation.mutation.kind !== 'put') continue;
    const { value, encoding, ttlMs } = request.operation.mutation;
    puts.set(request.key.replace('c/', ''), { value: codec.decode(value, encoding), ttlMs });
  }
  return puts;
}

for (const [name, storeOf] of Object.entries(STORES)) {
  test(`putMany of a ${name} ignores later changes to its array, entries, values and options`, async (t) => {
    const here = await connected();
    here.cluster.script = goodReply;
    const rows = (): { key: string; value: Buffer | number[] }[] =>
      Array.from({ length: 600 }, (_, i) => ({ key: `k${i}`, value: i % 2 === 0 ? Buffer.of(1) : [i] }));
    const [entries, options] = [rows(), { ttlMs: 1_000 }];
    const batch = storeOf(here.client).putMany(entries, options);
    for (const entry of entries.splice(0)) {
      entry.key = 'changed';
      entry.value.fill(0);
    }
    options.ttlMs = 1;
    t.deepEqual(
      (await settled(here, batch)).map(({ key, ok }) => ok && key),
      rows().map(({ key }) => key),
    );
    const sent = putsSent(here);
    t.deepEqual(
      rows().map(({ key }) => sent.get(key)),
      rows().map(({ value }) => ({ value, ttlMs: 1_000 })),
    );
  });

  test(`getMany of a ${name} ignores later changes to its keys and options`, async (t) => {
    const here = await connected();
    here.cluster.script = goodReply;
    const keys = Array.from({ length: 600 }, (_, i) => `k${i}`);
    const options: { level: Level } = { level: 'ALL' };
    const batch = storeOf(here.client).getMany(keys, options);
    const asked = keys.splice(0);
    options.level = 'ONE';
    t.deepEqual(
      (await settled(here, batch)).map(({ key, ok }) => ok && key),
      asked,
    );
    t.true(here.cluster.received.every(({ request }) => request.level === 'ALL'));
  });
}

for (const [name, storeOf] of Object.entries({ ...STORES, session: (client: Client) => client.session() })) {
  test(`queued writes of a ${name} ignore later changes to their values and options`, async (t) => {
    const here = await connected({ maxInFlight: 1 });
    here.cluster.script = goodReply;
    const store = storeOf(here.client);
    const [value, options, terms] = [{ bytes: Buffer.of(1) }, { ttlMs: 1_000 }, { ttlMs: 1_000, expect: 'absent' }];
    const calls = [
      store.put('a', value, options),
      store.create('b', value, options),
      store.compareAndSet('c', value, terms),
    ];
    value.bytes.fill(0);
    options.ttlMs = terms.ttlMs = 1;
    await settled(here, Promise.all(calls));
    t.deepEqual(
      [...putsSent(here).values()],
      calls.map(() => ({ value: { bytes: Buffer.of(1) }, ttlMs: 1_000 })),
    );
  });
}

test('snapshot() deep-copies everything except class instances, preserving types and cycles', (t) => {
  const parts = [new Map([[1, {}]]), new Set([1]), new Date(1), Float64Array.of(1.5), Buffer.of(1), new ArrayBuffer(1)];
  const value = { parts, signal: new AbortController().signal, self: {} };
  value.self = value;
  const copy = deepCopy(value);
  t.deepEqual(copy.parts, parts);
  t.true(copy.parts.every((part, index) => part !== parts[index]));
  t.is(copy.self, copy);
  t.is(copy.signal, value.signal);
});

test('resolve rejects if the signal it was called with is aborted during its second lookup', async (t) => {
  const here = await connected({ policy: 'PA/EL' });
  const lost = await settled(here, fails(t, here.client.put('k', 1, { timeoutMs: 50 }), 'OUTCOME_UNKNOWN'));
  here.cluster.script = (_, { level }) => (level === 'ALL' ? undefined : errorReply('CONDITION_FAILED'));
  const controller = new AbortController();
  const options = { signal: controller.signal };
  const resolving = fails(t, here.client.resolve('k', lost.operation!, options), 'ABORTED');
  options.signal = new AbortController().signal;
  await here.clock.turn();
  t.is(here.cluster.received.at(-1)!.request.level, 'ALL');
  controller.abort();
  await settled(here, resolving);
});
