import test from 'ava';
import { ENTRY_HEAD_BYTES } from '../../../src/core/log/entry.js';
import { PayloadReader, PayloadWriter } from '../../../src/core/log/payload.js';

test('short and long texts are stored as UTF-8', (t) => {
  for (const text of ['', '\u0000claim/a', 'é', 'a\u0100', '😀', 'x'.repeat(64), 'x'.repeat(65), 'ü'.repeat(65)]) {
    const writer = new PayloadWriter();
    writer.text(text);
    const stored = new PayloadReader(writer.end().subarray(ENTRY_HEAD_BYTES)).blob();
    t.deepEqual(stored, new TextEncoder().encode(text));
  }
});
