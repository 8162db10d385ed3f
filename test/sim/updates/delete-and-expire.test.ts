/** `getAndDelete` and `expire` by real SDK clients against simulated nodes. */
import test from 'ava';
import { check, renderVerdicts } from '../../../chaos/check.js';
import type { HistoryEvent } from '../../../chaos/history.js';
import { recordHistory } from '../../../chaos/record-history.js';
import { MsgpackValueCodec } from '../../../src/adapters/wire/value-codec.js';
import type { MutateRequest, Request } from '../../../src/core/requests/request.js';
import type { Client, FulcrumError } from '../../../src/index.js';
import { connected, settled } from '../../client/client-fixture.js';
import { mutated, valueReply } from '../../client/fake-cluster.js';
import { fc } from '../../property-testing.js';
import { scenario, upTo } from './contention-setup.js';
import { increment, SdkSimulation } from './sdk-simulation.js';

const HOUR_MS = 3_600_000;

for (const seed of [1, 2, 3, 4]) {
  test(`each value is returned once, or its loss is reported, despite lost messages (seed ${seed})`, (t) =>
    new SdkSimulation(seed, seed % 2 === 0 ? 'PA/EL' : 'PC/EC').run(async (simulation) => {
      const { random } = simulation;
      const into: HistoryEvent[] = [];
      const link = (): number => (random.chance(0.1) ? Infinity : random.around(20));
      const clients = await Promise.all(
        upTo(3).map(async () => recordHistory(await simulation.connect(link), { into })),
      );
      const reliable = recordHistory(await simulation.connect(), { into });
      const counts = { returned: 0, reported: 0 };
      for (const n of upTo(20)) {
        const key = `token/${n}`;
        await reliable.create(key, n);
        const options = { timeoutMs: random.pick([300, 5_000]) };
        const [calls] = await Promise.all([
          Promise.allSettled([...clients, ...clients].map((db) => db.getAndDelete(key, options))),
          Promise.allSettled(clients.map((db) => db.expire(key, HOUR_MS, options))),
        ]);
        const results = calls.flatMap((call) => (call.status === 'fulfilled' ? [call.value] : []));
        results.push(await reliable.getAndDelete(key));
        const values = results.filter(({ found }) => found).map(({ value }) => value);
        const isReported = calls.some((call) => call.status === 'rejected' && !(call.reason as FulcrumError).definite);
        t.deepEqual(values, values.length === 0 && isReported ? [] : [n]);
        t.false((await reliable.get(key, { level: 'QUORUM' })).found);
        counts[values.length === 0 ? 'reported' : 'returned'] += 1;
      }
      t.true(counts.returned > 10, JSON.stringify(counts));
      const result = check(into, { replicas: 3 });
      t.is(result.verdict, 'valid', renderVerdicts(result));
    }));
}

scenario('calls that share a write behave as if they ran one after another', async (t, simulation) => {
  const db = await simulation.connect(undefined, { nearCache: { maxAgeMs: HOUR_MS } });
  const ttl = fc.constantFrom(HOUR_MS, 2 * HOUR_MS, Infinity);
  const step = fc.oneof(
    fc.record({ call: fc.constant('getAndDelete' as const) }),
    fc.record({ call: fc.constant('expire' as const), ttlMs: ttl }),
    fc.record({ call: fc.constant('update' as const), ttlMs: fc.option(ttl, { nil: undefined }) }),
  );
  const ttlOf = ({ expiresAtMs = Infinity }: { expiresAtMs?: number | undefined }): number =>
    Math.round((expiresAtMs - db.clusterTimeMs()) / HOUR_MS) * HOUR_MS;
  let [value, ttlMs]: [number | undefined, number] = [undefined, Infinity];
  const property = fc.property(fc.array(step, { minLength: 1, maxLength: 5 }), async (steps) => {
    const checks = steps.map(async (one) => {
      const before = { found: value !== undefined, value, ttlMs };
      if (one.call === 'getAndDelete') {
        [value, ttlMs] = [undefined, Infinity];
        const read = await db.getAndDelete('k');
        t.deepEqual({ found: read.found, value: read.value, ttlMs: ttlOf(read) }, before);
      } else if (one.call === 'expire') {
        if (before.found) ttlMs = one.ttlMs;
        t.is((await db.expire('k', one.ttlMs)).found, before.found);
      } else {
        [value, ttlMs] = [increment(value), one.ttlMs ?? ttlMs];
        t.is((await db.update('k', increment, { ttlMs: one.ttlMs })).value, increment(before.value));
      }
    });
    await Promise.all(checks);
    for (const read of [await db.nearCache!.get('k'), await db.get('k')])
      t.deepEqual([read.value, ttlOf(read)], [value, ttlMs], JSON.stringify(steps));
  });
  await fc.assert(property, { numRuns: 200 });
});

scenario('expire overwrites no concurrent write', async (t, simulation) => {
  const clients = await Promise.all(upTo(6).map(() => simulation.connect(() => simulation.random.around(10))));
  await clients[0]!.put('k', 0);
  const calls = [(db: Client) => db.expire('k', HOUR_MS), (db: Client) => db.update('k', increment)];
  await Promise.all(
    clients.map(async (db, index) => {
      for (const n of upTo(10)) await (index === 0 && n % 2 === 0 ? db.increment('k') : calls[(index + 1) % 2]!(db));
    }),
  );
  const { value, expiresAtMs } = await clients[0]!.get('k');
  t.is(value, 30);
  t.truthy(expiresAtMs);
});

scenario('expire does not restore a value that ends between its read and its write', async (t, simulation) => {
  const slow = await simulation.connect(({ kind }, direction) =>
    kind === 'mutate' && direction === 'request' ? 400 : 1,
  );
  const db = await simulation.connect();
  await Promise.all([db.put('expired', 1, { ttlMs: 200 }), db.put('deleted', 1)]);
  const calls = Promise.all(['expired', 'deleted'].map((key) => slow.expire(key, HOUR_MS)));
  await simulation.sleep(100);
  await db.delete('deleted');
  for (const { key, found } of await calls) t.deepEqual([found, (await db.get(key)).found], [false, false]);
});

test('expire writes the stored bytes, also if this SDK would encode the value differently', async (t) => {
  const here = await connected();
  const oneAsFloat = Uint8Array.of(0xca, 0x3f, 0x80, 0, 0);
  t.is(new MsgpackValueCodec().decode(oneAsFloat, 'msgpack'), 1);
  for (const encoding of ['msgpack', 'bytes'] as const) {
    here.cluster.script = (_, request) =>
      request.kind === 'get' ? valueReply(oneAsFloat, { encoding }) : mutated(request);
    await settled(here, here.client.expire('k', 5_000));
    const { mutation } = (here.cluster.received.at(-1)!.request as MutateRequest).operation;
    t.like(mutation, { kind: 'put', value: oneAsFloat, encoding, ttlMs: 5_000 });
  }
});

scenario('a call that changes nothing sends no write, and drops the cached value', async (t, simulation) => {
  const sent: Request[] = [];
  const db = await simulation.connect((request) => (sent.push(request), 1), { nearCache: { maxAgeMs: HOUR_MS } });
  const other = await simulation.connect();
  for (const call of [() => db.getAndDelete('k'), () => db.expire('k', HOUR_MS)]) {
    const { version } = await other.put('k', 1);
    t.like(await db.expire('k', Infinity), { found: true, version });
    t.true((await db.nearCache!.get('k')).found);
    await other.delete('k');
    t.false((await call()).found);
    t.false((await db.nearCache!.get('k')).found);
  }
  t.deepEqual([...new Set(sent.map(({ kind }) => kind))], ['get']);
});

scenario('an aborted getAndDelete reports that it may have deleted the value', async (t, simulation) => {
  const db = await simulation.connect(({ kind }, direction) => (kind === 'mutate' && direction === 'reply' ? 400 : 1));
  await db.put('k', 1);
  const controller = new AbortController();
  const aborted = t.throwsAsync<FulcrumError>(db.getAndDelete('k', { signal: controller.signal }));
  const second = db.getAndDelete('k');
  await simulation.sleep(100);
  controller.abort();
  const error = await aborted;
  t.like(error, { code: 'ABORTED', definite: false });
  t.false((await second).found);
  t.is((await db.resolve('k', error.operation!)).outcome, 'applied');
});

scenario('invalid arguments are refused and change nothing', async (t, simulation) => {
  const db = await simulation.connect();
  const { version } = await db.put('k', 1, { ttlMs: HOUR_MS });
  const refused = { code: 'INVALID_ARGUMENT' };
  for (const ttlMs of [undefined, null, 0, -1, 1.5, NaN, '5', { ttlMs: 5 }])
    await t.throwsAsync(db.expire('k', ttlMs as number), refused);
  for (const options of [{ opId: 'a' }, { expect: version }, { ttlMs: 5 }, { level: 'ONE' }, { timeoutMs: -1 }, null]) {
    await t.throwsAsync(db.expire('k', 5, options as object), refused);
    await t.throwsAsync(db.getAndDelete('k', options as object), refused);
  }
  await t.throwsAsync(db.getAndDelete(''), refused);
  t.is((await db.get('k')).version, version);
});
