import test from 'ava';
import { decodeCursor, encodeCursor, rangeFingerprint } from '../../../src/core/scan/cursor.js';
import { LEVELS } from '../../../src/core/level.js';
import { MAC_BYTES, sameMac } from '../../../src/core/scan/mac.js';
import { fc } from '../../property-testing.js';

const cursors = fc.record({
  level: fc.constantFrom(...LEVELS),
  fingerprint: fc.nat({ max: 0xffff_ffff }),
  reverse: fc.boolean(),
  position: fc.string({ unit: 'binary', minLength: 1, maxLength: 50 }).filter((text) => text.isWellFormed()),
});

test('a cursor round-trips', async (t) => {
  await fc.assert(fc.property(cursors, (cursor) => void t.deepEqual(decodeCursor(encodeCursor(cursor)), cursor)));
});

test('an empty, truncated or unversioned cursor is rejected', (t) => {
  for (const bytes of [new Uint8Array(0), new Uint8Array(100), new Uint8Array(6).fill(1)])
    t.is(decodeCursor(bytes), undefined);
});

test('a cursor with an unknown level is rejected', (t) => {
  const encoded = encodeCursor({ level: 'ONE', fingerprint: 1, reverse: false, position: 'k' });
  for (const byte of [3, 7, 8, 255]) t.is(decodeCursor(encoded.with(1, byte)), undefined, String(byte));
});

test('MAC comparison detects a single flipped bit', (t) => {
  const mac = new Uint8Array(MAC_BYTES).fill(5);
  t.true(sameMac(mac, Uint8Array.from([...mac, 9])));
  for (let i = 0; i < MAC_BYTES; i += 1) t.false(sameMac(mac, mac.with(i, 4)));
});

test('ranges have different fingerprints even if their concatenated bounds are equal', (t) => {
  const ranges = [
    { from: 'ab', to: 'c', reverse: false },
    { from: 'a', to: 'bc', reverse: false },
    { from: 'ab', to: 'c', reverse: true },
  ];
  t.is(new Set(ranges.map(rangeFingerprint)).size, 3);
});
