import test, { type ExecutionContext } from 'ava';
import { unpackMultiple } from 'msgpackr';
import { PING } from '../../../src/ports/pipe.js';
import { decodeLinkRequest, encodeLinkHello, encodeRequestFrame } from '../../../src/adapters/wire/link-frames.js';
import { decodeLinkReply, encodeReplyFrame, splitReplyFrame } from '../../../src/adapters/wire/link-replies.js';
import {
  decodeClientFrame,
  decodeNodeFrame,
  encodeClientHello,
  encodeEcho,
  encodeEchoReply,
  encodeNodeHello,
  encodeReplies,
  encodeRequests,
} from '../../../src/adapters/wire/pipe-frames.js';
import { FRAME_BYTES_LIMIT, FRAME_OPERATIONS_MAX } from '../../../src/core/defaults.js';
import { keyProblem } from '../../../src/core/limits/key-value-limits.js';
import { State } from '../../../src/core/register/state.js';
import type { ReplyFrame } from '../../../src/ports/peers.js';
import type { PipeRequest } from '../../../src/ports/pipe.js';
import { stateWith } from '../../core/register/operations.js';
import { RECEIPT } from '../../core/receipts.js';
import { fc } from '../../property-testing.js';
import {
  comparable,
  echoBatches,
  replyBatches,
  replyFrames,
  requestBatches,
  requestFrames,
} from './arbitrary-frames.js';
import { clientHello, linkHello, nodeHello } from './sample-handshakes.js';
import { enveloped, payloadOf } from '../grpc/unary/envelope.js';

const process = { node: 'n1', incarnation: '0123456789abcdef' };

function same(t: ExecutionContext, decoded: object, frame: object): void {
  t.deepEqual(comparable(decoded), comparable(frame));
}

function getOf(key: string): PipeRequest {
  return { id: 1, request: { kind: 'get', key, level: null, allowStale: false, timeoutMs: 1_000 } };
}

test('requests of clients are decoded as they were encoded', async (t) => {
  await fc.assert(
    fc.property(requestBatches, (requests) => {
      same(t, decodeClientFrame(encodeRequests(requests)), { kind: 'requests', requests });
    }),
  );
});

test('replies to clients are decoded as they were encoded', async (t) => {
  await fc.assert(
    fc.property(replyBatches, (replies) => {
      same(t, decodeNodeFrame(encodeReplies(replies, 17)), { kind: 'replies', clock: 17, replies });
    }),
  );
});

test("the answer to a ping carries the node's time, unless an older node only echoes it", (t) => {
  const clock = 1_800_000_000_000_123;
  t.like(decodeNodeFrame(encodeEchoReply([PING], () => clock)), { kind: 'echo', ids: [PING.id], clock });
  t.like(decodeNodeFrame(encodeEcho([PING])), { kind: 'echo', ids: [PING.id], clock: undefined });
  t.deepEqual(decodeNodeFrame(encodeEchoReply([{ ...PING, id: 0 }], () => clock)), { kind: 'echo', ids: [0] });
});

test('echo (health probe) frames round-trip in both directions', async (t) => {
  await fc.assert(
    fc.property(echoBatches, (echoes) => {
      const frame = encodeEcho(echoes);
      same(t, decodeClientFrame(frame), { kind: 'echo', echoes });
      same(t, decodeNodeFrame(frame), { kind: 'echo', ids: echoes.map((echo) => echo.id) });
    }),
  );
});

test('requests between nodes are decoded as they were encoded', async (t) => {
  await fc.assert(
    fc.property(requestFrames, (frame) => {
      same(t, decodeLinkRequest(encodeRequestFrame(frame, 7)), { kind: 'positioned', position: 7, frame });
    }),
  );
});

test('answers between nodes are decoded as they were encoded', async (t) => {
  await fc.assert(
    fc.property(replyFrames, (frame) => {
      same(t, decodeLinkReply(encodeReplyFrame(frame, 7)), { kind: 'positioned', position: 7, frame });
    }),
  );
});

test('handshake frames are decoded as they were encoded', (t) => {
  t.deepEqual(decodeClientFrame(encodeClientHello(clientHello)), { kind: 'hello', hello: clientHello });
  t.deepEqual(decodeNodeFrame(encodeNodeHello(nodeHello, 15)), { kind: 'hello', hello: nodeHello });
  t.deepEqual(decodeLinkRequest(encodeLinkHello(linkHello)), { kind: 'hello', hello: linkHello });
  t.deepEqual(decodeLinkReply(encodeLinkHello(linkHello)), { kind: 'hello', hello: linkHello });
});

test("a node's handshake lists permanently lost nodes", (t) => {
  const hello = { ...nodeHello, lost: ['n2', 'n3'] };
  t.deepEqual(decodeNodeFrame(encodeNodeHello(hello, 15)), { kind: 'hello', hello });
});

test('a frame is MessagePack, readable by any other reader', (t) => {
  const items: unknown = unpackMultiple(payloadOf(encodeRequests([getOf('greeting')])));
  t.true(Array.isArray(items) && items.length > 4);
  t.true(JSON.stringify(items).includes(JSON.stringify([...Buffer.from('greeting')])));
});

test('a frame can grow beyond its initial buffer', (t) => {
  const echoes = Array.from({ length: 300 }, (_, id) => ({ id, key: `k${id}`, value: new Uint8Array(5_000).fill(id) }));
  same(t, decodeClientFrame(encodeEcho(echoes)), { kind: 'echo', echoes });
  t.deepEqual(decodeNodeFrame(encodeEcho([])), { kind: 'echo', ids: [] });
});

test('consecutive frames of very different sizes round-trip', (t) => {
  for (const size of [1, 250_000, 10, 262_000, 700_000, 500_000, 700_000, 3_000_000, 5]) {
    const echoes = [{ id: size, key: 'k', value: new Uint8Array(size).fill(size) }];
    same(t, decodeClientFrame(encodeEcho(echoes)), { kind: 'echo', echoes });
  }
});

test('frames that wait to be sent are not written over by later ones', (t) => {
  const frames = Array.from({ length: 2_000 }, (_, id) => encodeRequests([{ ...getOf(`key ${id}`), id }]));
  frames.forEach((frame, id) => {
    t.like(decodeClientFrame(frame), { requests: [{ id, request: { key: `key ${id}` } }] });
  });
});

test('a decoded value does not retain its whole frame in memory', (t) => {
  const echoes = Array.from({ length: 200 }, (_, id) => ({ id, key: 'k', value: new Uint8Array(4_000) }));
  const frame = decodeClientFrame(encodeEcho(echoes));
  if (frame.kind !== 'echo') return t.fail();
  for (const { value } of frame.echoes) t.true(value.buffer.byteLength <= 8 * 1024);
});

test('a key with invalid UTF-8 is reported without affecting adjacent keys', (t) => {
  const payload = payloadOf(encodeRequests([getOf('aaaa'), getOf('bbbb'), getOf('c�c')]));
  payload[payload.indexOf('bbbb') + 1] = 0xff;
  const frame = decodeClientFrame(enveloped(payload));
  if (frame.kind !== 'requests') return t.fail();
  const problems = frame.requests.map(({ request }) => keyProblem(request.kind === 'get' ? request.key : ''));
  t.is(problems[0], undefined);
  t.regex(problems[1] ?? '', /valid Unicode/);
  t.is(problems[2], undefined);
});

test('lone surrogates in adjacent keys do not combine', (t) => {
  const keys = ['a\ud83d', '\ude00b', 'plain'];
  const frame = decodeClientFrame(encodeRequests(keys.map(getOf)));
  if (frame.kind !== 'requests') return t.fail();
  t.deepEqual(
    frame.requests.map(({ request }) => (request.kind === 'get' ? request.key : '')),
    ['a�', '�b', 'plain'],
  );
});

test('replies that exceed one frame are split and keep their request indexes', (t) => {
  const value = new Uint8Array(700_000);
  const accepted = { time: 1, ...process, sub: 0 };
  const version = { time: 1, incarnation: process.incarnation, sub: 0, index: 0 };
  const answer = {
    kind: 'value',
    value,
    encoding: 'bytes',
    version,
    accepted,
    receipt: RECEIPT,
    serverMicros: 1,
  } as const;
  const state = stateWith(State.absent(0), { value });
  const frames: readonly ReplyFrame[] = [
    { kind: 'forwarded', replies: [9, 4, 7].map((serverMicros) => ({ ...answer, serverMicros })) },
    { kind: 'replies', replies: [9, 4, 7].map((sub) => ({ kind: 'found', accepted: { ...accepted, sub }, state })) },
    { kind: 'repaired', replies: [9, 4, 7].map((maxOpTime) => ({ kind: 'record', accepted, state, maxOpTime })) },
  ].map((frame) => ({ ...frame, to: 5, bulk: true, indexes: [9, 4, 7] }) as ReplyFrame);
  for (const frame of frames) {
    const parts = splitReplyFrame(frame);
    t.is(parts.length, 3, frame.kind);
    const answers = ({ indexes, replies }: Extract<ReplyFrame, { kind: 'repaired' }>): unknown[] =>
      indexes.map((index, i) => [index, replies[i]]);
    t.deepEqual((parts as Parameters<typeof answers>[0][]).flatMap(answers), answers(frame as never));
    for (const part of parts) t.true(encodeReplyFrame(part, 7).length < FRAME_BYTES_LIMIT);
  }
});

test('batches of identical replies and of short reads encode compactly', (t) => {
  const uniform = encodeReplyFrame({ kind: 'uniform', to: 1, bulk: false, indexes: null, reply: 'accepted' }, 7);
  t.true(uniform.length < 20);
  const requests = Array.from({ length: FRAME_OPERATIONS_MAX }, (_, id) => ({ ...getOf('k'), id }));
  t.true(encodeRequests(requests).length < FRAME_OPERATIONS_MAX * 6);
});
