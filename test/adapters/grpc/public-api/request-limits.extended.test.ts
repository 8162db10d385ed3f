/** Runs the tests of request-limits.test.ts with grpc-js reading the messages. */
import type { ServerHttp2Stream } from 'node:http2';
import { Server } from '@grpc/grpc-js';
import test from 'ava';
import '../request-limits.test.js';

let streams = 0;

// A second `data` listener gives the stream a shape that the interceptor does not expect.
const handleStream = Reflect.get(Server.prototype, '_streamHandler') as (...all: unknown[]) => void;
Reflect.set(Server.prototype, '_streamHandler', function (this: Server, ...all: [unknown, ServerHttp2Stream]) {
  streams += 1;
  all[1].on('data', () => undefined);
  handleStream.apply(this, all);
});

test.after('the streams had an unexpected shape', (t) => {
  t.true(streams > 0);
});
