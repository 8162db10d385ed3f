/** Tests live maps on a simulated cluster. */
import { isDeepStrictEqual } from 'node:util';
import test from 'ava';
import { MsgpackValueCodec } from '../../../src/adapters/wire/value-codec.js';
import type { Client } from '../../../src/client/client.js';
import type { LiveMap, LiveMapOptions } from '../../../src/client/watch/live-map.js';
import { permanentRefusal, type ErrorCode, type FulcrumError } from '../../../src/core/errors.js';
import type { ChangeListener } from '../../../src/ports/changes.js';
import { openFlags, PREFIX } from '../../client/watch/live-map-source.js';
import { fc } from '../../property-testing.js';
import { ClientMachine } from '../cluster/client-machine.js';
import { NODES, WatchedCluster } from './watched-cluster.js';

const BEHIND_WITHIN_MS = 7_000;
const RECOVERY_MS = 60_000;

/** A cluster with a writer, and a reader whose connections and streams can fail. */
class World extends WatchedCluster {
  readonly blocked = new Set<string>();
  readonly streams = new Set<ChangeListener>();
  opened = 0;
  refusal: ErrorCode | undefined;
  writer!: Client;
  reader!: Client;

  static async start(values: Record<string, unknown> = {}, world = new World(1)): Promise<World> {
    world.writer = await world.connect(new Set(), { breaker: false });
    world.wrapChanges = (transport) => ({
      follow: (address, range, since, listener) => {
        world.opened += 1;
        world.streams.add(listener);
        const { refusal } = world;
        if (refusal !== undefined) queueMicrotask(() => listener.ended(permanentRefusal(refusal, 'refused')));
        const end = refusal === undefined ? transport.follow(address, range, since, listener) : undefined;
        return () => {
          world.streams.delete(listener);
          end?.();
        };
      },
    });
    world.reader = await world.connect(world.blocked);
    await world.settle(Promise.all(Object.entries(values).map(([key, value]) => world.put(key, value))));
    return world;
  }

  put(key: string, value: unknown, ttlMs?: number): Promise<unknown> {
    return this.writer.put(PREFIX + key, value, { ttlMs });
  }

  open(options?: LiveMapOptions): Promise<LiveMap<number>> {
    return this.settle(openFlags(this.reader, options));
  }

  refuseStreams(code: ErrorCode): void {
    this.refusal = code;
    for (const stream of [...this.streams]) stream.ended(permanentRefusal(code, 'refused'));
  }

  repair(): void {
    this.refusal = undefined;
    this.blocked.clear();
    this.heal();
  }

  async reaches(isDone: () => boolean, withinMs = RECOVERY_MS): Promise<boolean> {
    await this.pass(withinMs, isDone);
    return isDone();
  }

  shows(map: LiveMap<number>, expected: Record<string, number>): Promise<boolean> {
    return this.reaches(() => !map.isBehind && isDeepStrictEqual(Object.fromEntries(map), expected));
  }
}

const CLUSTER_OUTAGES: Record<string, (world: World) => void> = {
  'a partition between all nodes': (world) => world.partitionAll(),
  'a crash of two nodes': ({ sim }) => sim.nodes.slice(1).forEach((node) => node.crash()),
  'a crash of all nodes': ({ sim }) => sim.nodes.forEach((node) => node.crash()),
};
/** The writer keeps working during these. */
const READER_OUTAGES: Record<string, (world: World) => void> = {
  'a disconnected client': ({ blocked }) => NODES.forEach((node) => blocked.add(node)),
  'a client that reaches one node': ({ blocked }) => void blocked.add('n2').add('n3'),
  'a failed watch': (world) => world.refuseStreams('INVALID_ARGUMENT'),
};
const OUTAGES = { ...CLUSTER_OUTAGES, ...READER_OUTAGES };

for (const [name, begin] of Object.entries(OUTAGES))
  test.serial(`a live map keeps its values and is behind during ${name}, and then catches up`, async (t) => {
    const world = await World.start({ a: 1, b: 2 });
    const map = await world.open();
    t.false(await world.reaches(() => map.isBehind, 12_000), 'an idle map is not behind');
    begin(world);
    t.true(await world.reaches(() => map.isBehind, BEHIND_WITHIN_MS));
    t.false(await world.reaches(() => !map.isBehind || map.size !== 2, 25_000));
    t.truthy(map.error);
    world.repair();
    t.true(await world.shows(map, { a: 1, b: 2 }));
    t.is(map.error, undefined);
  });

test.serial('a live map equals the store after any writes, deletes, expiries and outages', async (t) => {
  const key = fc.constantFrom('a', 'b', 'c', 'd');
  const write = fc.record({ key, kind: fc.constantFrom('put', 'put', 'delete', 'expiring', 'invalid') });
  const round = fc.record({
    writes: fc.array(write, { maxLength: 6 }),
    outage: fc.constantFrom('none', ...Object.keys(OUTAGES)),
    outageMs: fc.integer({ min: 0, max: 20_000 }),
  });
  const property = fc.property(fc.nat(), fc.array(round, { minLength: 1, maxLength: 3 }), async (seed, rounds) => {
    const world = await World.start({ constant: 0 }, new World(seed));
    const map = await world.open();
    const expected = new Map([['constant', 0]]);
    let value = 0;
    for (const { writes, outage, outageMs } of rounds) {
      READER_OUTAGES[outage]?.(world);
      for (const { key: name, kind } of writes) {
        value += 1;
        if (kind === 'put') expected.set(name, value);
        else expected.delete(name);
        if (kind === 'delete') await world.settle(world.writer.delete(PREFIX + name));
        else
          await world.settle(
            world.put(name, kind === 'invalid' ? 'text' : value, kind === 'expiring' ? 500 : undefined),
          );
      }
      CLUSTER_OUTAGES[outage]?.(world);
      t.false(await world.reaches(() => !map.has('constant'), outageMs));
      world.repair();
      t.true(await world.shows(map, Object.fromEntries(expected)));
    }
  });
  await fc.assert(property, { numRuns: 8 });
});

test.serial('a live map is not behind while one node is down', async (t) => {
  const world = await World.start({ a: 1 });
  const map = await world.open();
  world.sim.node('n2').crash();
  t.false(await world.reaches(() => map.isBehind, 15_000));
});

test.serial('a live map is behind while a PA cluster answers without a majority', async (t) => {
  const world = await World.start({ a: 1 }, new World(1, 'PA/EL'));
  const map = await world.open();
  world.partitionAll();
  t.true(await world.reaches(() => map.isBehind, BEHIND_WITHIN_MS));
});

test.serial('a live map loads and stays current although its watch is never idle', async (t) => {
  const world = await World.start({ a: 0 });
  let count = 0;
  const convert = async (value: number): Promise<number> => {
    await world.put('a', (count += 1));
    await world.put('b', count);
    await world.put('c', count);
    return value;
  };
  const map = await world.settle(openFlags(world.reader, {}, { convert }));
  t.false(await world.reaches(() => map.isBehind, 6_000));
  t.true(map.get('a')! > 10);
});

test.serial('a reload after the cursor lifetime replaces the values at once, and drops deleted keys', async (t) => {
  const before = Object.fromEntries(Array.from({ length: 150 }, (_, index) => [`k${index}`, index]));
  const world = await World.start(before);
  const machine = new ClientMachine(world.sim.scheduler, 0);
  const reader = await world.connect(world.blocked, {}, 'n1', machine);
  let watches = 0;
  const sizes = new Set<number>();
  const map: LiveMap<number> = await world.settle(
    openFlags(
      reader,
      {},
      {
        watch: (options) => ((watches += 1), reader.watch({ ...options, prefix: PREFIX })),
        convert: async (value) => (watches > 1 && sizes.add(map.size), value),
      },
    ),
  );
  for (const node of NODES) world.blocked.add(node);
  await world.settle(world.writer.delete(`${PREFIX}k0`));
  for (const node of world.sim.nodes) node.crash();
  await world.pass(1_000);
  machine.wallOffsetMs += 4 * 3_600_000;
  world.repair();
  const { k0: _, ...after } = before;
  t.true(await world.shows(map, after));
  t.is(watches, 2);
  t.deepEqual([...sizes], [150]);
});

test.serial('a live map is empty while access is denied, retries with backoff, and recovers', async (t) => {
  const world = await World.start({ a: 1 });
  const map = await world.open();
  world.refuseStreams('PERMISSION_DENIED');
  t.true(await world.reaches(() => map.size === 0, 100));
  t.like(map, { isBehind: true, error: { code: 'PERMISSION_DENIED' } });
  world.opened = 0;
  await world.pass(30_000);
  t.true(world.opened <= 10 * NODES.length, `${world.opened} streams`);
  world.repair();
  t.true(await world.shows(map, { a: 1 }));
});

test.serial('invalid and undecodable values are omitted and reported, in the snapshot and later', async (t) => {
  const world = new World(1);
  world.codec = new (class extends MsgpackValueCodec {
    override decode(...args: Parameters<MsgpackValueCodec['decode']>): unknown {
      const value = super.decode(...args);
      if (value === 'damaged') throw new Error('damaged');
      return value;
    }
  })();
  await World.start({ '': 0, a: 'text', b: 'damaged', c: 3, d: 4, e: 5 }, world);
  const invalid = new Set<string>();
  const map = await world.open({ onInvalid: ({ message }) => invalid.add(/flag\/(\w)/.exec(message)![1]!) });
  t.deepEqual(
    [[...map.keys()], [...invalid]],
    [
      ['c', 'd', 'e'],
      ['a', 'b'],
    ],
  );
  await world.settle(
    Promise.all([world.put('a', 1), world.put('b', 2), world.put('c', 'text'), world.put('d', 'damaged')]),
  );
  t.true(await world.shows(map, { a: 1, b: 2, e: 5 }));
  t.deepEqual(invalid, new Set('abcd'));
});

test.serial('a live map reads like a Map and offers no way to write', async (t) => {
  const map = await (await World.start({ a: 1, b: 2 })).open();
  const visits: unknown[] = [];
  map.forEach((value, key, self) => visits.push([key, value, self === map]));
  t.deepEqual(visits, [
    ['a', 1, true],
    ['b', 2, true],
  ]);
  t.deepEqual([map.size, map.get('a'), map.has('c'), [...map.values()]], [2, 1, false, [1, 2]]);
  t.deepEqual(
    ['set', 'delete', 'clear'].filter((name) => name in map),
    [],
  );
});

test.serial('the first load fails on bad options, an outage, denied access, an abort or a closed client', async (t) => {
  const world = await World.start({ a: 1 });
  for (const options of [{ timeout: 1 }, { timeoutMs: 0 }, { onInvalid: true }, { signal: {} }, null])
    await t.throwsAsync(world.open(options as LiveMapOptions), { code: 'INVALID_ARGUMENT' });
  await t.throwsAsync(world.open({ signal: AbortSignal.abort() }), { code: 'ABORTED' });
  world.refuseStreams('PERMISSION_DENIED');
  await t.throwsAsync(world.open(), { code: 'PERMISSION_DENIED' });
  world.repair();
  world.partitionAll();
  let code: unknown;
  openFlags(world.reader, { timeoutMs: 1_000 }).catch((error: unknown) => (code = (error as FulcrumError).code));
  t.true(await world.reaches(() => code === 'TIMEOUT', 1_100));
  t.is(world.streams.size, 0);
  const loading = t.throwsAsync(openFlags(world.reader), { code: 'UNAVAILABLE', message: /closed/ });
  await world.settle(Promise.all([world.reader.close(), loading]));
  await t.throwsAsync(world.open(), { code: 'UNAVAILABLE', message: /closed/ });
});

test.serial('a first load that makes progress may take longer than its timeout', async (t) => {
  const world = await World.start({ a: 1, b: 2, c: 3, d: 4 });
  const convert = (value: number): Promise<number> =>
    new Promise((resolve) => void world.sim.scheduler.after(600, undefined, () => resolve(value)));
  t.is((await world.settle(openFlags(world.reader, { timeoutMs: 1_000 }, { convert }))).size, 4);
});

for (const [how, end] of Object.entries<(map: LiveMap, abort: AbortController, client: Client) => unknown>({
  disposal: (map) => map[Symbol.asyncDispose](),
  'its signal': (_, abort) => abort.abort(),
  'client.close()': (_, __, client) => client.close(),
}))
  test.serial(`${how} ends a live map, which keeps its values and stays behind`, async (t) => {
    const world = await World.start({ a: 1 });
    const abort = new AbortController();
    const map = await world.open({ signal: abort.signal });
    await world.settle(Promise.resolve(end(map, abort, world.reader)));
    await world.settle(world.put('a', 2));
    t.false(await world.reaches(() => !map.isBehind || map.get('a') !== 1 || world.streams.size > 0, 5_000));
  });
