import test from 'ava';
import { MessageReader, withGrpcHeader } from '../../../src/adapters/grpc/message-framing.js';
import { fc } from '../../property-testing.js';

test('messages are reassembled however their bytes are split', (t) => {
  const messagesOf = fc.array(fc.uint8Array({ maxLength: 40 }).map((bytes) => Buffer.from(bytes)));
  const sizesOf = fc.array(fc.integer({ min: 1, max: 60 }), { minLength: 1 });
  fc.assert(
    fc.property(messagesOf, sizesOf, (messages, sizes) => {
      const received: Buffer[] = [];
      const reader = new MessageReader(40, { received: (message) => received.push(message) });
      const input = Buffer.concat(messages.map(withGrpcHeader));
      for (let at = 0, i = 0; at < input.length; i += 1)
        reader.take(input.subarray(at, (at += sizes[i % sizes.length]!)));
      t.deepEqual([received, reader.incompleteBytes], [messages, 0]);
    }),
  );
});
