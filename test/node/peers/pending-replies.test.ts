import test from 'ava';
import { PendingReplies, UNREACHABLE } from '../../../src/node/peers/pending-replies.js';
import { RecordingSink } from '../recording-sink.js';

function sent(
  messages: number,
  targets: readonly string[] = ['n2', 'n3'],
): { calls: PendingReplies; sink: RecordingSink } {
  const sink = new RecordingSink();
  const calls = new PendingReplies(targets, 0);
  for (let token = 0; token < messages; token += 1) calls.add(sink, 10 + token);
  calls.sent(1_000);
  return { calls, sink };
}

test('one reply that covers a whole frame is delivered to the handler of each message', (t) => {
  const { calls, sink } = sent(2);
  calls.answerAll('n2', { kind: 'accepted' });
  t.deepEqual(sink.lines, ['10 n2 accepted', '11 n2 accepted']);
  t.false(calls.isDone);
  calls.answerAll('n3', { kind: 'same' });
  t.true(calls.isDone);
});

test('a frame is complete once each of its messages has a reply, in any order', (t) => {
  const { calls, sink } = sent(2, ['n2']);
  calls.answer('n2', 1, { kind: 'same' });
  t.false(calls.isDone);
  calls.answer('n2', 0, { kind: 'accepted' });
  t.true(calls.isDone);
  t.deepEqual(sink.lines, ['11 n2 same', '10 n2 accepted']);
});

test('losing a link fails its unanswered messages as unreachable', (t) => {
  const { calls, sink } = sent(3, ['n2']);
  calls.answer('n2', 1, { kind: 'same' });
  calls.answerAll('n2', UNREACHABLE);
  t.deepEqual(sink.lines, ['11 n2 same', '10 n2 unreachable', '12 n2 unreachable']);
  t.true(calls.isDone);
});

test('a duplicate reply is ignored and does not complete the frame', (t) => {
  const { calls, sink } = sent(2, ['n2']);
  calls.answer('n2', 0, { kind: 'same' });
  calls.answer('n2', 0, { kind: 'accepted' });
  t.deepEqual(sink.lines, ['10 n2 same']);
  t.false(calls.isDone);
});

test('replies to a completed frame are ignored', (t) => {
  const { calls, sink } = sent(1, ['n2']);
  calls.answerAll('n2', { kind: 'same' });
  calls.answerAll('n2', { kind: 'accepted' });
  calls.answer('n2', 0, { kind: 'accepted' });
  t.deepEqual(sink.lines, ['10 n2 same']);
});

test('replies with an invalid message index are ignored', (t) => {
  const { calls, sink } = sent(2, ['n2']);
  for (const index of [-1, 2, 4_096, Number.NaN, Infinity]) calls.answer('n2', index, { kind: 'accepted' });
  t.deepEqual(sink.lines, []);
  t.false(calls.isDone);
});

test('replies from peers that were not sent the frame are ignored', (t) => {
  const { calls, sink } = sent(1, ['n2']);
  calls.answerAll('n3', { kind: 'accepted' });
  calls.answer('n9', 0, { kind: 'accepted' });
  t.deepEqual(sink.lines, []);
});
