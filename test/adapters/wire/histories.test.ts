import test from 'ava';
import { decodeLinkRequest, encodeRequestFrame } from '../../../src/adapters/wire/link-frames.js';
import { decodeLinkReply, encodeReplyFrame } from '../../../src/adapters/wire/link-replies.js';
import { CodecError } from '../../../src/adapters/wire/codec-error.js';
import { NO_BALLOT } from '../../../src/core/register/ballot.js';
import { encodeEntries, type EncodedHistory } from '../../../src/core/register/op-history.js';
import { State } from '../../../src/core/register/state.js';
import { versionOf } from '../../../src/core/register/version.js';
import type { ReplyFrame, RequestFrame } from '../../../src/ports/peers.js';
import { fc } from '../../property-testing.js';
import { comparable } from './arbitrary-frames.js';

const ballot = { time: 9, node: 'n1', incarnation: '1'.repeat(16), sub: 0 };
const state = State.absent(5);
const outcome = { opIncarnation: '2'.repeat(16), fingerprint: 1, applied: true, existed: false, afterLww: false };
const bytes = encodeEntries(
  [3, 4].map((opTime) => ({ ...outcome, opTime, version: versionOf(ballot, 0), counter: -2 })),
);
const head = { id: 1, bulk: false, epochs: { policy: 1, config: 1 } };

function accept(history?: EncodedHistory): RequestFrame {
  return { kind: 'accept', ...head, messages: [{ kind: 'accept', key: 'k', ballot, state, base: ballot, history }] };
}

function promise(history?: EncodedHistory): ReplyFrame {
  const fields = { accepted: ballot, state, maxOpTime: 5, incarnation: ballot.incarnation, floor: NO_BALLOT, history };
  return { kind: 'replies', to: 1, bulk: false, indexes: [0], replies: [{ kind: 'promised', ...fields }] };
}

const prepare: RequestFrame = {
  kind: 'prepare',
  ...head,
  messages: [{ kind: 'prepare', key: 'k', ballot, history: ballot }],
};

function received(frame: RequestFrame | ReplyFrame): unknown {
  const decoded =
    frame.kind === 'replies'
      ? decodeLinkReply(encodeReplyFrame(frame, 0))
      : decodeLinkRequest(encodeRequestFrame(frame as RequestFrame, 0));
  const { messages, replies } = (decoded as { frame: object }).frame as Record<string, { history?: unknown }[]>;
  return (messages ?? replies)![0]!.history;
}

test('prepares, promises and accepts carry a history', (t) => {
  t.deepEqual(received(prepare), ballot);
  t.deepEqual(received(promise({ floor: 2, bytes })), { floor: 2, bytes });
  for (const floor of [2, null]) t.deepEqual(received(accept({ floor, bytes })), { floor, bytes });
});

test('in a batch, each message keeps its own history, in columns and in the general encoding', async (t) => {
  const common = {
    key: fc.constantFrom('a', 'b'),
    ballot: fc.constant(ballot),
    skewEvidence: fc.constantFrom(undefined, undefined, undefined, { above: ballot, clock: 1 }),
  };
  const known = fc.constantFrom(ballot, { ...ballot, node: 'n2', sub: 3 }, NO_BALLOT);
  const history = fc.record({
    floor: fc.constantFrom(null, 0, 2),
    bytes: fc.constantFrom(bytes, bytes.slice(bytes.length / 2), new Uint8Array(0)),
  });
  const batches = (kind: string, fields: object) => {
    const record = { kind: fc.constant(kind), ...common, ...fields };
    const requiredKeys = Object.keys(record).filter((name) => name !== 'history') as (keyof typeof record)[];
    const messages = fc.array(fc.record(record, { requiredKeys }), { maxLength: 5 });
    return messages.map((each) => ({ kind, ...head, messages: each }) as RequestFrame);
  };
  const frames = fc.oneof(
    batches('prepare', { history: known }),
    batches('accept', { state: fc.constant(state), base: fc.constant(ballot), history }),
  );
  await fc.assert(
    fc.property(frames, (frame) => {
      const decoded = decodeLinkRequest(encodeRequestFrame(frame, 7));
      t.deepEqual(comparable(decoded), comparable({ kind: 'positioned', position: 7, frame }));
    }),
  );
});

test('a truncated or unsorted history is refused', (t) => {
  const half = bytes.length / 2;
  for (const wrong of [bytes.subarray(1), Uint8Array.of(...bytes.subarray(half), ...bytes.subarray(0, half))])
    t.throws(() => received(accept({ floor: 2, bytes: wrong })), { instanceOf: CodecError });
});
