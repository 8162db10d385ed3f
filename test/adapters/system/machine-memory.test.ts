import test from 'ava';
import {
  defaultCacheBytes,
  memoryScale,
  defaultWriteBufferBytes,
} from '../../../src/adapters/system/machine-memory.js';

const GIB = 1024 ** 3;

test("the cache size scales with the machine's memory, within bounds", (t) => {
  t.is(defaultCacheBytes(8 * GIB), GIB / 2);
  t.is(defaultCacheBytes(GIB), GIB / 16);
  t.is(defaultCacheBytes(GIB / 8), GIB / 32);
  t.is(defaultCacheBytes(512 * GIB), 4 * GIB);
  t.true(defaultCacheBytes() >= GIB / 32 && defaultCacheBytes() <= 4 * GIB);
});

test('the other caches and buffers shrink in proportion below 2 GiB, down to a quarter', (t) => {
  t.deepEqual(
    [64, 2, 1, 0.5, 0.1].map((size) => memoryScale(size * GIB)),
    [1, 1, 0.5, 0.25, 0.25],
  );
});

test('the write buffer has its full size at 1 GiB, and a quarter of it at the minimum memory', (t) => {
  t.deepEqual(
    [64, 1, 0.75, 0.5, 0.1].map((size) => defaultWriteBufferBytes(size * GIB) / 2 ** 20),
    [64, 64, 48, 16, 16],
  );
});
