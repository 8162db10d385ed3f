import test from 'ava';
import { CodecError } from '../../../src/adapters/wire/codec-error.js';
import { repairReplyCodec, repairRequestCodec } from '../../../src/adapters/wire/message-codec.js';
import { replies, requests } from './repair-messages.js';

for (const [index, request] of requests.entries()) {
  test(`repair request ${index} (${request.kind}) round-trips`, (t) => {
    const arrived = repairRequestCodec.unpack(repairRequestCodec.pack(request));
    t.like(arrived, 'state' in request ? { ...request, state: { value: request.state.value } } : request);
    t.deepEqual(Object.keys(arrived).sort(), Object.keys(request).sort());
  });
}

for (const [index, reply] of replies.entries()) {
  test(`repair reply ${index} (${reply.kind}) round-trips`, (t) => {
    t.deepEqual(repairReplyCodec.unpack(repairReplyCodec.pack(reply)), reply);
  });
}

test('a truncated or malformed repair request throws a CodecError', (t) => {
  for (const bytes of requests.map(repairRequestCodec.pack)) {
    for (let length = 0; length < bytes.length; length += 1)
      t.throws(
        () => repairRequestCodec.unpack(bytes.subarray(0, length)),
        { instanceOf: CodecError },
        `${length} bytes`,
      );
  }
  const made = [[0xc0], [0x90], [0x91, 0x63], [0x92, 0x00, 0x00], [0x92, 0x00, 0xa0], [0x81, 0xa1, 0x61, 0x01]];
  for (const bytes of made)
    t.throws(() => repairRequestCodec.unpack(Uint8Array.from(bytes)), { instanceOf: CodecError }, bytes.join(' '));
});

test('a range reply is rejected if it is truncated, and a corrupt byte causes no error other than a CodecError', (t) => {
  for (const bytes of replies.filter(({ kind }) => kind === 'rows').map(repairReplyCodec.pack)) {
    for (let at = 0; at < bytes.length; at += 1) {
      t.throws(() => repairReplyCodec.unpack(bytes.subarray(0, at)), { instanceOf: CodecError }, `${at} bytes`);
      for (const bits of [0x01, 0x80, 0xff]) {
        const damaged = Uint8Array.from(bytes);
        damaged[at]! ^= bits;
        try {
          repairReplyCodec.unpack(damaged);
        } catch (error) {
          t.true(error instanceof CodecError, `byte ${at}: ${String(error)}`);
        }
      }
    }
  }
});
