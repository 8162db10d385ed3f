import { Writable } from 'node:stream';
import test from 'ava';
import { MessageReader, withGrpcHeader, writeMessage } from '../../../src/adapters/grpc/message-framing.js';
import { NodeClock } from '../../../src/adapters/system/node-clock.js';
import { fc } from '../../property-testing.js';

test('messages are reassembled however their bytes are split', async (t) => {
  const messagesOf = fc.array(fc.uint8Array({ maxLength: 40 }).map((bytes) => Buffer.from(bytes)));
  const sizesOf = fc.array(fc.integer({ min: 1, max: 60 }), { minLength: 1 });
  await fc.assert(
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

for (const kind of ['request', 'reply'] as const)
  test(`the ${kind} messages of a node's deferred callbacks share one write, whether or not they are copied`, async (t) => {
    const writes: Buffer[] = [];
    const stream = new Writable({
      writev: (chunks, done) => {
        writes.push(Buffer.concat(chunks.map(({ chunk }) => chunk as Buffer)));
        done();
      },
    });
    const clock = new NodeClock();
    const messages = [1, 10_000, 300_000, 2].map((length, at) => Buffer.alloc(length, at));
    await Promise.all(
      messages.map(
        (message) => new Promise<void>((taken) => clock.defer(() => writeMessage(stream, kind, message, taken))),
      ),
    );
    t.is(writes.length, 1);
    t.true(writes[0]!.equals(Buffer.concat(messages.map(withGrpcHeader))));
  });
