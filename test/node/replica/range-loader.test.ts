import test from 'ava';
import { recordCodec } from '../../../src/adapters/disk/record-codec.js';
import type { KeyRange } from '../../../src/core/scan/key-range.js';
import { RecordTable } from '../../../src/node/records/record-table.js';
import { KeyOrderCache } from '../../../src/node/replica/key-order-cache.js';
import { RangeLoader, type RowPage } from '../../../src/node/replica/range-loader.js';
import { RecordLoader } from '../../../src/node/replica/record-loader.js';
import { RowCache } from '../../../src/node/replica/row-cache.js';
import type { Store } from '../../../src/ports/store.js';
import { MemoryStore } from '../../adapters/disk/memory-store.js';
import { systemClock } from '../../../src/adapters/system/system-clock.js';
import { promiseOnly, recordOf } from '../../conformance/records.js';

const EVERYTHING: KeyRange = { from: '', to: '', reverse: false };
const KEYS = Array.from({ length: 40 }, (_, i) => `k${10 + i}`);
const holding = (byte: number) => recordOf({ value: Uint8Array.of(byte) });
const valuesOf = ({ rows }: RowPage) => rows.map(({ content }) => content!.value![0]);

async function loaded(cacheBytesMax: number) {
  const real = new MemoryStore();
  const records = KEYS.map((key) => ({ key, record: holding(1) }));
  await new Promise((resolve) => real.write({ records, metadata: [] }, resolve));
  const counts = { ranges: 0 };
  const headers: Store['headers'] = (...asked) => {
    counts.ranges += 1;
    real.headers(...asked);
  };
  const store = { headers, read: real.read.bind(real) } as Store;
  const [clock, cache] = [systemClock, new RecordTable(2 ** 24, recordCodec, 1)];
  const loader = new RecordLoader({ store, clock, cache, onFatal: () => undefined }, () => promiseOnly);
  const rows = new RowCache(2 ** 20);
  const ranges = new RangeLoader({
    store,
    clock,
    cache,
    cacheBytesMax,
    order: new KeyOrderCache(Infinity),
    rows,
    loader,
  });
  const read = (withValues = true) =>
    new Promise<RowPage>((resolve) =>
      ranges.read(EVERYTHING, 30, withValues ? () => true : undefined, (_, page) => resolve(page)),
    );
  const whenCached = () => new Promise((resolve) => loader.load(KEYS[30]!, resolve));
  return { read, whenCached, cache, counts };
}

test('the second read of a range warms the record cache, and later ones do not use the store', async (t) => {
  const { read, whenCached, cache, counts } = await loaded(2 ** 24);
  const first = await read();
  t.is(cache.get(KEYS[0]!), undefined);
  await read();
  await whenCached();
  const third = await read();
  t.is(counts.ranges, 2);
  t.deepEqual([valuesOf(third), third.through], [valuesOf(first), KEYS[29]]);
});

test('a range read does not return a cached record that is not durable yet', async (t) => {
  const { read, whenCached, cache, counts } = await loaded(2 ** 24);
  await read();
  await read();
  await whenCached();
  cache.set(KEYS[3]!, holding(2), 1);
  t.deepEqual(valuesOf(await read()).slice(2, 5), [1, 1, 1]);
  cache.durable = 1;
  t.deepEqual(valuesOf(await read()).slice(2, 5), [1, 2, 1]);
  t.is(counts.ranges, 2);
});

test('repeated listings of keys add nothing to the record cache', async (t) => {
  const { read, whenCached, cache } = await loaded(2 ** 24);
  for (let i = 0; i < 3; i += 1) t.is((await read(false)).rows.length, 30);
  await whenCached();
  t.is(cache.get(KEYS[0]!), undefined);
});

test('scans add nothing to a record cache that is more than half full', async (t) => {
  const { read, whenCached, cache, counts } = await loaded(1);
  await whenCached();
  for (let i = 0; i < 4; i += 1) t.is(valuesOf(await read()).length, 30);
  t.is(counts.ranges, 4);
  t.is(cache.get(KEYS[0]!), undefined);
});
