import test from 'ava';
import { NO_BALLOT } from '../../../src/core/register/ballot.js';
import type { Proposer } from '../../../src/core/register/proposer.js';
import { ballotAt, putOperation } from './operations.js';
import { newProposer, nextStep, promise, refused, SKEW, UNREACHABLE } from './proposers.js';

const B = ballotAt(500);

test('losing the majority to clock skew is distinguished from other failures', (t) => {
  const proposer = newProposer([putOperation(300, 'w')]);
  proposer.prepare(B);
  proposer.onReply(proposer.attempt, 'n2', SKEW, 900);
  t.is(proposer.onReply(proposer.attempt, 'n3', SKEW, 900)?.do, 'retry');
  t.deepEqual(proposer.skew, { replica: 'n3', ahead: B.time - 1 });
  t.is(proposer.giveUpSkewed().do, 'finish');
  t.is(proposer.failure, 'skew');
});

test('one clock skew rejection is reported as the cause if the other replica is down', (t) => {
  const gone = newProposer([putOperation(300, 'w')]);
  gone.prepare(B);
  gone.onReply(gone.attempt, 'n2', UNREACHABLE, 900);
  t.is(gone.onReply(gone.attempt, 'n3', SKEW, 900)?.do, 'retry');
  t.like(gone.skew, { replica: 'n3' });
  const silent = newProposer([putOperation(300, 'w')]);
  silent.prepare(B);
  silent.onReply(silent.attempt, 'n3', SKEW, 900);
  t.is(silent.onDeadline()?.do, 'finish');
  t.is(silent.failure, 'skew');
});

/** Further ahead of the test clock than the maximum skew. */
const FAR = ballotAt(9_000_000);

test('a far-future ballot is ignored while the other replicas form a majority (rule 1)', (t) => {
  const proposer = newProposer([putOperation(300, 'w')]);
  proposer.prepare(B);
  proposer.onReply(proposer.attempt, 'n3', refused(FAR), 900);
  proposer.onReply(proposer.attempt, 'n1', promise(NO_BALLOT, null), 900);
  t.is(proposer.onReply(proposer.attempt, 'n2', refused(ballotAt(700)), 900)?.do, 'retry');
  t.deepEqual(proposer.above, ballotAt(700));
});

for (const [how, lose] of [
  ['gone', (proposer: Proposer) => proposer.onReply(proposer.attempt, 'n2', UNREACHABLE, 900)],
  ['silent', (proposer: Proposer) => proposer.onAttemptTimeout()],
] as const) {
  test(`with another replica ${how}, the proposer exceeds a far-future ballot and sends it as evidence (D26)`, (t) => {
    const proposer = newProposer([putOperation(300, 'w')]);
    proposer.prepare(B);
    proposer.onReply(proposer.attempt, 'n1', promise(NO_BALLOT, null), 900);
    proposer.onReply(proposer.attempt, 'n3', refused(FAR), 900);
    t.is(lose(proposer)?.do, 'retry');
    t.deepEqual(proposer.above, FAR);
    t.is(proposer.skew, undefined);
    const next = ballotAt(FAR.time + 1);
    t.like(nextStep(proposer.prepare(next), 'prepare'), { above: FAR });
    proposer.onReply(proposer.attempt, 'n1', promise(NO_BALLOT, null), 900);
    const accept = proposer.onReply(proposer.attempt, 'n3', promise(NO_BALLOT, null), 900);
    t.like(nextStep(accept, 'accept'), { above: FAR, ballot: next });
  });
}
