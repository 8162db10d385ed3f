import test from 'ava';
import { decodeNodeFrame, encodeReplies } from '../../../src/adapters/wire/pipe-frames.js';
import { stopping } from '../../../src/core/requests/refusals.js';

test('a stopping node sends the text that released clients expect, and it decodes to a structured reason', (t) => {
  const message = 'this node is stopping. Nothing was done; ask another node';
  const frame = decodeNodeFrame(encodeReplies([{ id: 1, reply: stopping() }], 0));
  t.like(frame, { replies: [{ reply: { error: { reason: 'stopping', message } } }] });
});
