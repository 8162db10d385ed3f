import test from 'ava';
import { OffsetIndex } from '../../../src/node/records/offset-index.js';

const indexOf = (): OffsetIndex => new OffsetIndex((place, key) => String(place) === key);

test('colliding keys that wrap around the table are still found after others are removed', (t) => {
  const index = indexOf();
  const places = Array.from({ length: 100 }, (_, place) => place);
  const hashOf = (place: number): number => 2 - (place % 5);
  for (const place of places) index.add(hashOf(place), place);
  for (const place of places) if (place % 3 === 0) index.remove(hashOf(place), place);
  for (const place of places) t.is(index.find(String(place), hashOf(place)), place % 3 === 0 ? -1 : place);
});

test('the index limits the number of keys with the same hash', (t) => {
  const index = indexOf();
  t.is(Array.from({ length: 1_000 }, (_, place) => index.add(7, place)).filter(Boolean).length, 256);
});
