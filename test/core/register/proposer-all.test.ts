import test from 'ava';
import type { Proposer } from '../../../src/core/register/proposer.js';
import { ballotAt, putOperation } from './operations.js';
import {
  ACCEPTED,
  accepting,
  afterPut,
  newProposer,
  nextStep,
  promise,
  refused,
  SKEW,
  superseded,
  UNREACHABLE,
} from './proposers.js';

const P = ballotAt(100);

/** Returns a proposer at level ALL whose state n1 and n2 have accepted. */
function chosen(): Proposer {
  const proposer = accepting([putOperation(300, 'w')], { waitForAll: true });
  proposer.onReply(proposer.attempt, 'n1', ACCEPTED, 900);
  if (proposer.onReply(proposer.attempt, 'n2', ACCEPTED, 900) !== undefined) throw new Error('ended too early');
  return proposer;
}

test('a write at level ALL commits on a majority and then waits for the remaining replicas', (t) => {
  const proposer = chosen();
  t.true(proposer.isChosen);
  t.is(proposer.onReply(proposer.attempt, 'n3', ACCEPTED, 900)?.do, 'finish');
  t.is(proposer.acknowledgedMask, 0b111);
});

test('a replica with a newer write counts as an acknowledgement at level ALL, but not as a stored copy', (t) => {
  const proposer = chosen();
  t.is(proposer.onReply(proposer.attempt, 'n3', superseded(ballotAt(700)), 900)?.do, 'finish');
  t.is(proposer.acknowledgedMask, 0b111);
  t.is(proposer.acceptedMask, 0b011);
});

test('a write at level ALL is reported as blocked, and not reapplied, if one replica promised a higher ballot', (t) => {
  const proposer = chosen();
  t.false(proposer.isBlocked);
  t.is(proposer.onReply(proposer.attempt, 'n3', refused(ballotAt(700)), 900)?.do, 'finish');
  t.true(proposer.isBlocked);
  t.is(proposer.failure, undefined);
  t.is(proposer.acknowledgedMask, 0b011);
});

test('a write at ALL does not wait for unreachable replicas', (t) => {
  const proposer = chosen();
  t.is(proposer.onReply(proposer.attempt, 'n3', UNREACHABLE, 900)?.do, 'finish');
  t.is(proposer.failure, undefined);
  t.is(proposer.acknowledgedMask, 0b011);
});

test('a write at level ALL neither waits for nor repairs a replica that rejects it for clock skew', (t) => {
  const proposer = chosen();
  t.is(proposer.onReply(proposer.attempt, 'n3', SKEW, 900)?.do, 'finish');
  t.false(proposer.isBlocked);
  t.is(proposer.failure, undefined);
  t.is(proposer.acknowledgedMask, 0b011);
});

test('a round that rewrites the current value on all replicas retries if one promised a higher ballot', (t) => {
  const proposer = newProposer([], { waitForAll: true });
  const state = afterPut(P, 'v');
  proposer.prepare(ballotAt(500));
  proposer.onReply(proposer.attempt, 'n1', promise(P, state), 900);
  nextStep(proposer.onReply(proposer.attempt, 'n2', promise(P, state), 900), 'accept');
  proposer.onReply(proposer.attempt, 'n1', ACCEPTED, 900);
  proposer.onReply(proposer.attempt, 'n2', ACCEPTED, 900);
  nextStep(proposer.onReply(proposer.attempt, 'n3', refused(ballotAt(700)), 900), 'retry');
  t.deepEqual(proposer.above, ballotAt(700));
  t.false(proposer.isFinished);
});

for (const [what, end] of [
  ['attempt', (proposer: Proposer) => proposer.onAttemptTimeout()],
  ['deadline', (proposer: Proposer) => proposer.onDeadline()],
] as const) {
  test(`a chosen write at ALL counts as applied when the ${what} expires`, (t) => {
    const proposer = chosen();
    t.is(end(proposer)?.do, 'finish');
    t.is(proposer.failure, undefined);
    t.like(proposer.outcomes[0], { kind: 'applied' });
  });
}

test('replicas that hold a newer write do not count towards the majority of a write at level ALL', (t) => {
  const proposer = accepting([putOperation(300, 'w')], { waitForAll: true });
  proposer.onReply(proposer.attempt, 'n1', ACCEPTED, 900);
  proposer.onReply(proposer.attempt, 'n2', superseded(ballotAt(700)), 900);
  t.is(proposer.onReply(proposer.attempt, 'n3', superseded(ballotAt(700)), 900)?.do, 'retry');
});

test('a retried write at level ALL is sent to every replica even if a majority already holds it', (t) => {
  const proposer = newProposer([putOperation(50, 'v')], { waitForAll: true });
  const state = afterPut(P, 'v');
  proposer.prepare(ballotAt(500));
  proposer.onReply(proposer.attempt, 'n1', promise(P, state), 900);
  t.is(proposer.onReply(proposer.attempt, 'n2', promise(P, state), 900)?.do, 'accept');
});

test('batched operations share one state and get distinct version indexes', (t) => {
  const { outcomes, chosen: proposed } = accepting([putOperation(300, 'a'), putOperation(301, 'b')]);
  const [first, second] = outcomes;
  t.like(first, { kind: 'applied', version: { ...proposed.state.version, index: 0 } });
  t.like(second, { kind: 'applied', version: { ...proposed.state.version, index: 1 } });
});
