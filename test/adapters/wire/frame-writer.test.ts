import test from 'ava';
import { readFrame } from '../../../src/adapters/wire/frame-reader.js';
import { FrameWriter } from '../../../src/adapters/wire/frame-writer.js';

test('a one-byte token is kept when it makes the frame buffer grow', (t) => {
  const written = Array.from({ length: 300_000 }, () => true);
  const writer = new FrameWriter().begin();
  for (const value of written) writer.bool(value);
  t.true(readFrame(writer.finish(), (reader) => written.every(() => reader.bool())));
});
