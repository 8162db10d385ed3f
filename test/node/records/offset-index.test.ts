import test from 'ava';
import { OffsetIndex } from '../../../src/node/records/offset-index.js';

const indexOf = (): OffsetIndex => new OffsetIndex((offset, key) => String(offset) === key);

test('colliding keys that wrap around the table are still found after others are removed', (t) => {
  const index = indexOf();
  const places = Array.from({ length: 100 }, (_, offset) => offset);
  const hashOf = (offset: number): number => 2 - (offset % 5);
  for (const offset of places) index.add(hashOf(offset), offset);
  for (const offset of places) if (offset % 3 === 0) index.remove(hashOf(offset), offset);
  for (const offset of places) t.is(index.find(String(offset), hashOf(offset)), offset % 3 === 0 ? -1 : offset);
});

test('the index limits the number of keys with the same hash', (t) => {
  const index = indexOf();
  t.is(Array.from({ length: 1_000 }, (_, offset) => index.add(7, offset)).filter(Boolean).length, 256);
});
