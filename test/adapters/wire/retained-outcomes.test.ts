import test from 'ava';
import { encodeRequestFrame } from '../../../src/adapters/wire/link-frames.js';
import { encodeReplyFrame } from '../../../src/adapters/wire/link-replies.js';
import { replicationCodec } from '../../../src/adapters/wire/replication-codec.js';
import { encodeState, trustedStateDecoder } from '../../../src/adapters/wire/state-codec.js';
import { OUTCOME_LOOKUP, makeOperation } from '../../../src/core/register/operation.js';
import type { State } from '../../../src/core/register/state.js';
import type { ReplyFrame, RequestFrame } from '../../../src/ports/peers.js';
import { ballotAt, retainedOf, stateOf, TIME } from '../../conformance/records.js';

const ballot = ballotAt(1);

/** Encodes every kind of message that carries a state. */
function framesWith(state: State): string[] {
  const head = { id: 1, to: 1, indexes: [0], bulk: false, epochs: { policy: 0, config: 0 } };
  const fields = { key: 'k', ballot, accepted: ballot, state, maxOpTime: TIME, skewEvidence: undefined };
  const page = { through: null, scanned: 1, scannedValues: 1, storedValues: 1 };
  const requests: RequestFrame[] = [
    { ...head, kind: 'accept', messages: [{ ...fields, kind: 'accept' }] },
    { ...head, kind: 'claim', messages: [{ ...fields, kind: 'accept' }] },
    { ...head, kind: 'repair', messages: [{ ...fields, kind: 'settle' }] },
    { ...head, kind: 'repair', messages: [{ ...fields, kind: 'hint', target: 'n1' }] },
  ];
  const replies: ReplyFrame[] = [
    { ...head, kind: 'replies', replies: [{ ...fields, ...ballot, kind: 'promised', floor: ballot }] },
    { ...head, kind: 'replies', replies: [{ ...fields, kind: 'found' }] },
    { ...head, kind: 'repaired', replies: [{ ...fields, kind: 'record' }] },
    { ...head, kind: 'repaired', replies: [{ ...page, kind: 'records', records: [fields] }] },
  ];
  return [
    ...requests.map((frame) => encodeRequestFrame(frame, 0).toString('hex')),
    ...replies.map((frame) => encodeReplyFrame(frame, 0).toString('hex')),
  ];
}

test('every message with a state carries its retained outcomes', (t) => {
  const retained = retainedOf(2);
  for (const frame of framesWith(stateOf({ retained })))
    t.true(frame.includes(Buffer.from(retained.bytes).toString('hex')));
});

test('owner writes carry their changes to the retained outcomes', (t) => {
  const write = {
    kind: 'ownerWrite',
    key: 'k',
    parent: ballot,
    operation: makeOperation(ballot, 'consensus', OUTCOME_LOOKUP),
  } as const;
  const retaining = ['1;2,\n', '\ufeff😀', '東'.repeat(255)].map((idempotencyKey) => ({
    ...write,
    operation: { ...write.operation, retention: { idempotencyKey, recorder: '1'.repeat(16) } },
  }));
  const messages = [[], [0], [3, 1_000]].flatMap((dropped) =>
    [write, ...retaining].map((one) => ({ ...one, dropped })),
  );
  const batch = { context: { now: TIME, windowSize: 32, lifetime: 1 }, messages: [write, ...messages] };
  t.deepEqual(replicationCodec.unpack(replicationCodec.pack(batch)), batch);
});

test('retained outcomes outlive the bytes that were lent to read them', (t) => {
  const bytes = encodeState(stateOf({ retained: retainedOf(2) })).slice();
  const { retained } = trustedStateDecoder('lent')(bytes);
  bytes.fill(0);
  t.deepEqual(retained, retainedOf(2));
});
