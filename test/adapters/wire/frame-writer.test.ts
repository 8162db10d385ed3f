import test from 'ava';
import { readFrame } from '../../../src/adapters/wire/frame-reader.js';
import { FrameWriter } from '../../../src/adapters/wire/frame-writer.js';

test('a frame that outgrows its memory at a token of one byte has that token', (t) => {
  const written = Array.from({ length: 300_000 }, () => true);
  const writer = new FrameWriter().begin();
  for (const value of written) writer.bool(value);
  t.true(readFrame(writer.finish(), (reader) => written.every(() => reader.bool())));
});
