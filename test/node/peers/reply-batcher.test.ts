import test from 'ava';
import { NO_BALLOT } from '../../../src/core/register/ballot.js';
import { LARGE_VALUE_BYTES } from '../../../src/core/defaults.js';
import { NO_VERSION } from '../../../src/core/register/version.js';
import type { PeerReply } from '../../../src/core/register/peer-message.js';
import { ReceiptShapeCache } from '../../../src/core/receipt.js';
import type { Reply } from '../../../src/core/requests/request.js';
import { State } from '../../../src/core/register/state.js';
import { ReplyBatcher } from '../../../src/node/peers/reply-batcher.js';
import type { ReplyFrame } from '../../../src/ports/peers.js';
import { ballotAt, stateWith } from '../../core/register/operations.js';
import { Timeline } from '../timeline.js';

const ACCEPTED: PeerReply = { kind: 'accepted' };
const SAME: PeerReply = { kind: 'same' };
const NACK: PeerReply = { kind: 'nack', promised: ballotAt(2), accepted: ballotAt(1) };

function frame(size: number): { inbound: ReplyBatcher; sent: ReplyFrame[]; timeline: Timeline } {
  const timeline = new Timeline();
  const sent: ReplyFrame[] = [];
  const inbound = new ReplyBatcher(7, size, (reply) => sent.push(reply), timeline.clock());
  return { inbound, sent, timeline };
}

for (const reply of [ACCEPTED, SAME] as const) {
  test(`replies are merged into one frame and sent immediately if all are "${reply.kind}"`, (t) => {
    const { inbound, sent } = frame(3);
    for (let index = 0; index < 3; index += 1) inbound.onReply(index, 'n1', reply);
    t.deepEqual(sent, [{ kind: 'uniform', to: 7, bulk: false, indexes: null, reply: reply.kind }]);
  });
}

test('mixed replies are sent in one frame per kind', (t) => {
  const { inbound, sent } = frame(4);
  inbound.onReply(0, 'n1', ACCEPTED);
  inbound.onReply(1, 'n1', NACK);
  inbound.onReply(2, 'n1', ACCEPTED);
  inbound.onReply(3, 'n1', SAME);
  t.deepEqual(sent, [
    { kind: 'uniform', to: 7, bulk: false, indexes: [0, 2], reply: 'accepted' },
    { kind: 'uniform', to: 7, bulk: false, indexes: [3], reply: 'same' },
    { kind: 'replies', to: 7, bulk: false, indexes: [1], replies: [NACK] },
  ]);
});

test('ready replies are sent at the end of the event loop iteration, and the rest later', (t) => {
  const { inbound, sent, timeline } = frame(2);
  inbound.onReply(1, 'n1', ACCEPTED);
  t.deepEqual(sent, []);
  timeline.settle();
  t.deepEqual(sent, [{ kind: 'uniform', to: 7, bulk: false, indexes: [1], reply: 'accepted' }]);
  inbound.onReply(0, 'n1', ACCEPTED);
  timeline.settle();
  t.deepEqual(sent.slice(1), [{ kind: 'uniform', to: 7, bulk: false, indexes: [0], reply: 'accepted' }]);
});

test('replies that contain large values are sent on the separate bulk stream', (t) => {
  const { inbound, sent } = frame(2);
  const large = stateWith(State.absent(0), { value: new Uint8Array(LARGE_VALUE_BYTES + 1) });
  const small = stateWith(State.absent(0), { value: new Uint8Array(LARGE_VALUE_BYTES) });
  inbound.onReply(0, 'n1', { kind: 'found', accepted: ballotAt(1), state: large });
  inbound.onReply(1, 'n1', { kind: 'found', accepted: ballotAt(1), state: small });
  t.deepEqual(
    sent.map((reply) => reply.kind === 'replies' && [reply.bulk, ...reply.indexes]),
    [
      [false, 1],
      [true, 0],
    ],
  );
});

function value(bytes: number): Reply {
  const receipt = new ReceiptShapeCache('PC/EC', 'n1').of(['n1'], {
    operation: 'get',
    level: 'ONE',
    guarantee: 'eventual',
    required: 1,
    answered: 1,
    unreachable: 0,
    durableCopies: 1,
    rounds: 0,
  });
  const read = { value: new Uint8Array(bytes), encoding: 'bytes', version: NO_VERSION, accepted: NO_BALLOT } as const;
  return { kind: 'value', ...read, receipt, serverMicros: 1 };
}

test('replies to forwarded requests share a frame, but large values use the bulk stream', (t) => {
  const { inbound, sent, timeline } = frame(4);
  const answer = (index: number, bytes: number): void =>
    inbound.onReply(index, 'n1', { kind: 'forwarded', reply: value(bytes) });
  answer(0, 10);
  answer(1, LARGE_VALUE_BYTES + 1);
  answer(2, 20);
  t.deepEqual(sent, []);
  timeline.settle();
  t.deepEqual(
    sent.map((reply) => reply.kind === 'forwarded' && [reply.bulk, ...reply.indexes]),
    [
      [false, 0, 2],
      [true, 1],
    ],
  );
  answer(3, 10);
  t.like(sent[2], { kind: 'forwarded', to: 7, bulk: false, indexes: [3], replies: [{ kind: 'value' }] });
});
