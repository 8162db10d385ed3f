import test from 'ava';
import { NO_BALLOT } from '../../../src/core/register/ballot.js';
import { applyOperations, lwwState } from '../../../src/core/register/mutation.js';
import { sameState, State } from '../../../src/core/register/state.js';
import { versionOf } from '../../../src/core/register/version.js';
import { ballotAt, deleteOperation, putOperation, text, stateWith } from './operations.js';
import {
  ACCEPTED,
  accepting,
  afterPut,
  identityRound,
  newProposer,
  nextStep,
  OTHER,
  promise,
  refused,
  superseded,
  THIRD,
  UNREACHABLE,
} from './proposers.js';

const P = ballotAt(100);
const B = ballotAt(500);
const LATER = ballotAt(600);

test('a majority of accepts commits the write', (t) => {
  const proposer = accepting([putOperation(300, 'w')]);
  t.is(proposer.onReply(proposer.attempt, 'n1', ACCEPTED, 900), undefined);
  t.is(proposer.onReply(proposer.attempt, 'n1', ACCEPTED, 900), undefined);
  t.is(proposer.onReply(proposer.attempt, 'n3', ACCEPTED, 900)?.do, 'finish');
  t.is(proposer.failure, undefined);
  t.is(proposer.acceptedMask, 0b101);
  t.is(proposer.rounds, 2);
});

test('a round fails if replicas hold a newer write, and the retry uses a higher ballot (D6)', (t) => {
  const proposer = accepting([putOperation(300, 'w')]);
  proposer.onReply(proposer.attempt, 'n1', ACCEPTED, 900);
  t.is(proposer.onReply(proposer.attempt, 'n2', superseded(LATER), 900), undefined);
  t.is(proposer.onReply(proposer.attempt, 'n3', superseded(LATER), 900)?.do, 'retry');
  t.true(proposer.mayHaveApplied(0));
  t.deepEqual(proposer.above, LATER);
});

test("a state that supersedes an LWW write is recommitted above that write's ballot", (t) => {
  // This consensus write is later than the last-writer-wins write, but has a lower ballot because it skipped the
  // prepare round.
  const context = { ballot: P, owner: OTHER, now: 900, windowSize: 8, lifetime: 1_000_000 };
  const { state } = applyOperations(State.absent(0), [putOperation(400, 'later')], context);
  const proposer = newProposer([putOperation(300, 'w', { form: 'lww' })]);
  proposer.prepare(B);
  proposer.onReply(proposer.attempt, 'n1', promise(P, state), 900);
  t.like(proposer.onReply(proposer.attempt, 'n2', promise(P, state), 900), { do: 'accept', ballot: B, state });
  t.like(proposer.outcomes[0], { superseded: true });
});

test('a late accept of an earlier attempt is not counted for a later one', (t) => {
  const proposer = accepting([putOperation(300, 'w')]);
  const first = proposer.attempt;
  proposer.onReply(first, 'n1', ACCEPTED, 900);
  t.is(proposer.onAttemptTimeout()?.do, 'retry');
  proposer.prepare(LATER);
  proposer.onReply(proposer.attempt, 'n1', promise(P, afterPut(P, 'v')), 900);
  t.is(proposer.onReply(proposer.attempt, 'n2', promise(P, afterPut(P, 'v')), 900)?.do, 'accept');
  t.is(proposer.onReply(first, 'n2', ACCEPTED, 900), undefined);
  t.is(proposer.onReply(first, 'n3', ACCEPTED, 900), undefined);
  t.is(proposer.onReply(proposer.attempt, 'n1', ACCEPTED, 900), undefined);
  t.is(proposer.onReply(proposer.attempt, 'n2', ACCEPTED, 900)?.do, 'finish');
});

test('a promise counts only while preparing, an accept only while accepting', (t) => {
  const proposer = newProposer([putOperation(300, 'w')]);
  proposer.prepare(B);
  t.is(proposer.onReply(proposer.attempt, 'n1', ACCEPTED, 900), undefined);
  t.is(proposer.onReply(proposer.attempt, 'n2', ACCEPTED, 900), undefined);
  t.is(proposer.acceptedMask, 0);
});

test('with three replicas, the prepare round needs two promises', (t) => {
  const proposer = newProposer([putOperation(300, 'w')]);
  t.like(proposer.prepare(B), { do: 'prepare', ballot: B });
  t.is(proposer.onReply(proposer.attempt, 'n1', promise(NO_BALLOT, null), 900), undefined);
  t.is(proposer.onReply(proposer.attempt, 'n1', promise(NO_BALLOT, null), 900), undefined);
  const step = nextStep(proposer.onReply(proposer.attempt, 'n3', promise(NO_BALLOT, null), 900), 'accept');
  t.deepEqual(step.ballot, B);
});

test('the proposer adopts the state with the highest accepted ballot, not the newest version (D2)', (t) => {
  const low = afterPut(ballotAt(90), 'newer version, lower ballot');
  const high = afterPut(ballotAt(10), 'older version, higher ballot');
  const proposer = newProposer([]);
  proposer.prepare(B);
  proposer.onReply(proposer.attempt, 'n2', promise(ballotAt(90), low), 900);
  const step = nextStep(proposer.onReply(proposer.attempt, 'n3', promise(ballotAt(95), high), 900), 'accept');
  t.is(step.state, high);
  t.deepEqual(step.state.version, versionOf(ballotAt(10), 0));
});

test('a retried put that a read has already committed is not applied again (D1)', (t) => {
  const put = putOperation(50, 'v');
  const proposer = newProposer([put]);
  const later = afterPut(ballotAt(110), 'w', afterPut(P, 'v'));
  proposer.prepare(B);
  proposer.onReply(proposer.attempt, 'n2', promise(ballotAt(110), later), 900);
  t.is(proposer.onReply(proposer.attempt, 'n3', promise(ballotAt(110), later), 900)?.do, 'finish');
  t.like(proposer.outcomes[0], { kind: 'applied', replayed: true, version: versionOf(P, 0) });
  t.is(text(proposer.chosen.state.value), 'w');
});

test("if replicas disagree, a retried write's recorded outcome is committed before it is returned", (t) => {
  const put = putOperation(50, 'v');
  const proposer = newProposer([put]);
  const state = afterPut(P, 'v');
  proposer.prepare(B);
  proposer.onReply(proposer.attempt, 'n2', promise(P, state), 900);
  const step = nextStep(proposer.onReply(proposer.attempt, 'n3', promise(NO_BALLOT, null), 900), 'accept');
  t.is(step.state, state);
  t.like(proposer.outcomes[0], { replayed: true });
});

test("adopting a last-writer-wins state advances the deduplication cutoff to the majority's latest operation", (t) => {
  const blind = lwwState(putOperation(90, 'v', { form: 'lww' }));
  const proposer = newProposer([putOperation(150, 'w')]);
  proposer.prepare(B);
  proposer.onReply(proposer.attempt, 'n2', promise(ballotAt(90), blind, { maxOpTime: 90 }), 900);
  const late = promise(NO_BALLOT, null, { maxOpTime: 200 });
  nextStep(proposer.onReply(proposer.attempt, 'n3', late, 900), 'accept');
  t.deepEqual(proposer.outcomes, [{ kind: 'too-old', floor: 200 }]);
  t.false(proposer.chosen.state.blind);
  t.is(proposer.chosen.state.windowFloor, 200);
});

test('adopting a state written by consensus keeps its deduplication cutoff time', (t) => {
  const proposer = newProposer([putOperation(150, 'w')]);
  proposer.prepare(B);
  proposer.onReply(proposer.attempt, 'n2', promise(P, afterPut(P, 'v'), { maxOpTime: 200 }), 900);
  proposer.onReply(proposer.attempt, 'n3', promise(P, afterPut(P, 'v'), { maxOpTime: 200 }), 900);
  t.like(proposer.outcomes[0], { kind: 'applied' });
});

test('for a key with no state, the deduplication cutoff is the latest operation time that a replica reports', (t) => {
  const proposer = newProposer([putOperation(150, 'w')]);
  proposer.prepare(B);
  proposer.onReply(proposer.attempt, 'n2', promise(NO_BALLOT, null, { maxOpTime: 150 }), 900);
  proposer.onReply(proposer.attempt, 'n3', promise(NO_BALLOT, null), 900);
  t.deepEqual(proposer.outcomes, [{ kind: 'too-old', floor: 150 }]);
});

test("the primary replica becomes the key's owner, under the process id that it reported", (t) => {
  const proposer = newProposer([putOperation(300, 'w')], { self: THIRD });
  proposer.prepare(B);
  proposer.onReply(proposer.attempt, 'n1', promise(P, afterPut(P, 'v'), { incarnation: '7'.repeat(16) }), 900);
  const step = nextStep(proposer.onReply(proposer.attempt, 'n3', promise(P, afterPut(P, 'v')), 900), 'accept');
  t.deepEqual(step.state.owner, { node: 'n1', incarnation: '7'.repeat(16) });
});

test('the coordinator becomes the owner if the primary did not reply', (t) => {
  const proposer = newProposer([putOperation(300, 'w')], { self: THIRD });
  proposer.prepare(B);
  proposer.onReply(proposer.attempt, 'n2', promise(P, afterPut(P, 'v')), 900);
  const step = nextStep(proposer.onReply(proposer.attempt, 'n3', promise(P, afterPut(P, 'v')), 900), 'accept');
  t.deepEqual(step.state.owner, THIRD);
});

test("a round with no operations preserves the key's owner, version, consistency flag and deduplication history", (t) => {
  const state = stateWith(afterPut(P, 'v'), { owner: OTHER, lww: true });
  const step = nextStep(identityRound(promise(P, state), promise(NO_BALLOT, null)), 'accept');
  t.true(sameState(step.state, state));
  t.deepEqual(step.ballot, B);
});

test('a round with no operations skips the accept phase if a majority already agrees', (t) => {
  const state = afterPut(P, 'v');
  t.is(identityRound(promise(P, state), promise(P, state))?.do, 'finish');
});

test('differing promises force an accept round even if nothing changes', (t) => {
  t.is(identityRound(promise(P, afterPut(P, 'v')), promise(ballotAt(90), afterPut(ballotAt(90), 'u')))?.do, 'accept');
});

test('a failed compare-and-set is accepted by a majority before it is answered', (t) => {
  const proposer = newProposer([putOperation(300, 'w', { expect: 'absent' })]);
  proposer.prepare(B);
  proposer.onReply(proposer.attempt, 'n2', promise(P, afterPut(P, 'v')), 900);
  const step = nextStep(proposer.onReply(proposer.attempt, 'n3', promise(P, afterPut(P, 'v')), 900), 'accept');
  t.like(proposer.outcomes[0], { kind: 'mismatch' });
  t.is(step.state.window.size, 2);
  t.false(proposer.mayHaveApplied(0));
});

test('mayHaveApplied is tracked per operation and persists across retries', (t) => {
  const operations = [putOperation(300, 'a', { expect: 'absent' }), deleteOperation(301), putOperation(302, 'c')];
  const proposer = newProposer(operations, { mayHaveApplied: [false, false, true] });
  t.deepEqual(
    [0, 1, 2].map((index) => proposer.mayHaveApplied(index)),
    [false, false, true],
  );
  proposer.prepare(B);
  proposer.onReply(proposer.attempt, 'n1', promise(P, afterPut(P, 'v')), 900);
  proposer.onReply(proposer.attempt, 'n2', promise(P, afterPut(P, 'v')), 900);
  t.deepEqual(
    [0, 1, 2].map((index) => proposer.mayHaveApplied(index)),
    [false, true, true],
  );
  proposer.onAttemptTimeout();
  t.deepEqual(
    [0, 1, 2].map((index) => proposer.mayHaveApplied(index)),
    [false, true, true],
  );
});

test('a rejection caused by duplicate delivery of the same prepare is ignored', (t) => {
  const proposer = newProposer([putOperation(300, 'w')]);
  proposer.prepare(B);
  t.is(proposer.onReply(proposer.attempt, 'n1', refused(B), 900), undefined);
  t.is(proposer.onReply(proposer.attempt, 'n2', refused(B), 900), undefined);
  t.is(proposer.onReply(proposer.attempt, 'n1', refused(ballotAt(600)), 900), undefined);
  t.is(proposer.onReply(proposer.attempt, 'n2', refused(ballotAt(700)), 900)?.do, 'retry');
  t.deepEqual(proposer.above, ballotAt(700));
});

test('an unreachable majority fails the write as definitely not applied', (t) => {
  const proposer = newProposer([putOperation(300, 'w')]);
  proposer.prepare(B);
  proposer.onReply(proposer.attempt, 'n2', UNREACHABLE, 900);
  t.is(proposer.onReply(proposer.attempt, 'n3', UNREACHABLE, 900)?.do, 'finish');
  t.is(proposer.failure, 'unavailable');
  t.false(proposer.mayHaveApplied(0));
});

test('a protocol violation reported by a replica stops the consensus round', (t) => {
  const proposer = newProposer([putOperation(300, 'w')]);
  proposer.prepare(B);
  t.is(proposer.onReply(proposer.attempt, 'n2', { kind: 'alarm', reason: 'test' }, 900)?.do, 'finish');
  t.is(proposer.failure, 'alarm');
});

test('the deadline causes a timeout only if the batch is not yet chosen', (t) => {
  const waiting = newProposer([putOperation(300, 'w')]);
  waiting.prepare(B);
  t.is(waiting.onDeadline()?.do, 'finish');
  t.is(waiting.failure, 'timeout');
  t.is(waiting.onDeadline(), undefined);
});

test('replies from non-replicas or for an unknown attempt are ignored', (t) => {
  const proposer = newProposer([putOperation(300, 'w')]);
  t.is(proposer.onReply(0, 'n1', ACCEPTED, 900), undefined);
  t.is(proposer.onAttemptTimeout(), undefined);
  proposer.prepare(B);
  t.is(proposer.onReply(proposer.attempt, 'x', promise(NO_BALLOT, null), 900), undefined);
});
