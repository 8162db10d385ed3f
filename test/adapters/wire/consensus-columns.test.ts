import test from 'ava';
import { CodecError } from '../../../src/adapters/wire/codec-error.js';
import { decodeLinkRequest, encodeRequestFrame } from '../../../src/adapters/wire/link-frames.js';
import { decodeLinkReply, encodeReplyFrame } from '../../../src/adapters/wire/link-replies.js';
import { NO_BALLOT, type Ballot } from '../../../src/core/register/ballot.js';
import type { AcceptMessage, PeerReply, PromiseReply } from '../../../src/core/register/peer-message.js';
import { State } from '../../../src/core/register/state.js';
import type { ReplyFrame, RequestFrame } from '../../../src/ports/peers.js';
import { stateWith } from '../../core/register/operations.js';
import { enveloped, payloadOf } from '../grpc/unary/envelope.js';
import { fc } from '../../property-testing.js';
import { comparable, replyFrames, requestFrames } from './arbitrary-frames.js';

const stateOf = (value: Uint8Array): State => stateWith(State.absent(0), { value });

const HEAD = { id: 1, bulk: false, epochs: { policy: 1, config: 2 } };
const BALLOT: Ballot = { time: 5, node: 'n1', incarnation: '1'.repeat(16), sub: 0 };
const PROMISE: PromiseReply = {
  kind: 'promised',
  accepted: NO_BALLOT,
  state: null,
  maxOpTime: 0,
  incarnation: '2'.repeat(16),
  floor: NO_BALLOT,
};

function acceptOf(key: string, rest: Partial<AcceptMessage> = {}): AcceptMessage {
  return {
    kind: 'accept',
    key,
    ballot: BALLOT,
    state: stateOf(new Uint8Array(9)),
    skewEvidence: undefined,
    base: undefined,
    ...rest,
  };
}

const accepts = (...messages: AcceptMessage[]): RequestFrame => ({ kind: 'accept', ...HEAD, messages });
const promises = (...replies: PeerReply[]): ReplyFrame => ({
  kind: 'replies',
  to: 1,
  bulk: false,
  indexes: replies.map((_, index) => index),
  replies,
});

const PREPARES: RequestFrame = {
  kind: 'prepare',
  ...HEAD,
  messages: ['a', 'ü'].map((key) => ({ kind: 'prepare', key, ballot: BALLOT, skewEvidence: undefined })),
};
const ACCEPTS = accepts(acceptOf('a'), acceptOf('b', { base: BALLOT }));

test('batches of prepares and accepts are decoded as they were encoded', async (t) => {
  const examples = [
    PREPARES,
    ACCEPTS,
    accepts(acceptOf('a'), acceptOf('b', { base: NO_BALLOT })),
    accepts(acceptOf('a'), acceptOf('b', { skewEvidence: { above: BALLOT, clock: 1 } })),
    accepts(...['a', 'b', 'c'].map((key, i) => acceptOf(key, { state: stateOf(new Uint8Array(200_000).fill(i + 1)) }))),
  ].map((frame): [RequestFrame] => [frame]);
  await fc.assert(
    fc.property(requestFrames, (frame) => {
      const decoded = decodeLinkRequest(encodeRequestFrame(frame, 7));
      t.deepEqual(comparable(decoded), comparable({ kind: 'positioned', position: 7, frame }));
    }),
    { examples },
  );
});

test('replies are decoded as they were encoded, also promises that differ in one field', async (t) => {
  const differences = [
    {},
    { maxOpTime: 1 },
    { incarnation: '3'.repeat(16) },
    { floor: BALLOT },
    { accepted: BALLOT, state: stateOf(new Uint8Array(1)) },
  ];
  const examples = differences.map((other): [ReplyFrame] => [promises(PROMISE, PROMISE, { ...PROMISE, ...other })]);
  await fc.assert(
    fc.property(replyFrames, (frame) => {
      const decoded = decodeLinkReply(encodeReplyFrame(frame, 7));
      t.deepEqual(comparable(decoded), comparable({ kind: 'positioned', position: 7, frame }));
    }),
    { examples },
  );
});

test('an invalid key, an empty ballot, an oversized value and a truncated frame are refused', (t) => {
  const tooLarge = stateOf(new Uint8Array(2 ** 20 + 1));
  for (const message of [
    acceptOf('k'.repeat(1_025)),
    acceptOf('a', { ballot: NO_BALLOT }),
    acceptOf('a', { state: tooLarge }),
  ])
    t.throws(() => decodeLinkRequest(encodeRequestFrame(accepts(message), 7)), { instanceOf: CodecError });
  const payload = payloadOf(encodeRequestFrame(ACCEPTS, 7));
  for (let length = 1; length < payload.length; length += 1)
    t.throws(() => decodeLinkRequest(enveloped(payload.subarray(0, length))), { instanceOf: CodecError });
});
