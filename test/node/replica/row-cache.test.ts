import test from 'ava';
import { storedRowOf } from '../../../src/core/scan/range-rows.js';
import { RowCache } from '../../../src/node/replica/row-cache.js';
import { recordOf } from '../../conformance/records.js';

const KEYS = ['a', 'b', 'c'];
const rowOf = (key: string, byte = 1) => {
  const record = recordOf({ value: Uint8Array.of(byte) });
  return storedRowOf(key, record, record)!;
};

test('a durable change evicts the cached row, even if a scan reads the same keys in the same order', (t) => {
  const cache = new RowCache(2 ** 20);
  const values = () => KEYS.map((key) => cache.get(key)?.content!.value![0]);
  for (const key of KEYS) cache.offer(rowOf(key));
  t.deepEqual(values(), [1, 1, 1]);
  cache.committed({ records: [{ key: 'b', record: null }], metadata: [] });
  t.deepEqual(values(), [1, undefined, 1]);
  cache.offer(rowOf('b', 2));
  t.deepEqual(values(), [1, 2, 1]);
  const changes = [{ key: 'c', record: recordOf({ value: Uint8Array.of(3) }), overwrites: true }];
  cache.committed({ frames: [{ bytes: new Uint8Array(0), changes }], records: [], metadata: [] });
  t.deepEqual(values(), [1, 2, undefined]);
});

test('a full cache keeps its rows during a larger scan, and later admits a new working set', (t) => {
  const cache = new RowCache(5_000);
  for (let i = 0; i < 50; i += 1) cache.offer(rowOf(`k${i}`));
  t.deepEqual([cache.get('k0')?.key, cache.get('k49')], ['k0', undefined]);
  for (let i = 0; i < 500 && cache.get('new') === undefined; i += 1) cache.offer(rowOf('new'));
  t.deepEqual([cache.get('k0'), cache.get('new')?.key], [undefined, 'new']);
});
