import test from 'ava';
import portable from 'crc-32/crc32c.js';
import { crc32c } from '../../../src/adapters/disk/crc32c.js';

test('the checksum matches the standard check value, and the portable code at every alignment', (t) => {
  t.is(crc32c(Buffer.from('123456789')), 0xe3069283);
  const bytes = Uint8Array.from({ length: 70_000 }, (_, index) => Math.imul(index, 0x9e3779b1) >>> 24);
  for (let start = 0; start < 9; start += 1)
    for (const length of [0, 1, 7, 8, 9, 767, 4_097, 65_537]) {
      const view = bytes.subarray(start, start + length);
      t.is(crc32c(view), portable.buf(view) >>> 0);
    }
});
