import test from 'ava';
import { NO_BALLOT } from '../../../src/core/register/ballot.js';
import { ballotAt, text } from './operations.js';
import { afterPut, newProposer, nextStep, promise, refused, UNREACHABLE } from './proposers.js';

const P = ballotAt(100);
const B = ballotAt(500);

test("a state offered by repair is adopted if it is newer than the majority's states", (t) => {
  const seed = { ballot: ballotAt(200), state: afterPut(ballotAt(200), 'seed') };
  const proposer = newProposer([], { seed });
  proposer.prepare(B);
  proposer.onReply(proposer.attempt, 'n1', promise(P, afterPut(P, 'v')), 900);
  const step = nextStep(proposer.onReply(proposer.attempt, 'n2', promise(P, afterPut(P, 'v')), 900), 'accept');
  t.is(text(step.state.value), 'seed');
});

test("a state offered by repair is ignored if it is older than a replica's state", (t) => {
  const seed = { ballot: ballotAt(50), state: afterPut(ballotAt(50), 'seed') };
  const proposer = newProposer([], { seed });
  proposer.prepare(B);
  proposer.onReply(proposer.attempt, 'n1', promise(NO_BALLOT, null), 900);
  const step = nextStep(proposer.onReply(proposer.attempt, 'n2', promise(P, afterPut(P, 'v')), 900), 'accept');
  t.is(text(step.state.value), 'v');
});

test("a state offered by repair is ignored unless it is newer than the replicas' purged tombstones", (t) => {
  const seed = { ballot: ballotAt(200), state: afterPut(ballotAt(200), 'seed') };
  const proposer = newProposer([], { seed });
  proposer.prepare(B);
  proposer.onReply(proposer.attempt, 'n1', promise(NO_BALLOT, null), 900);
  const step = proposer.onReply(proposer.attempt, 'n2', promise(NO_BALLOT, null, { floor: ballotAt(200) }), 900);
  nextStep(step, 'finish');
  t.is(proposer.chosen.state.value, null);
});

test('a repair waits for the promise of the replica whose record it repairs', (t) => {
  const proposer = newProposer([], { requiredReplica: 'n3' });
  proposer.prepare(B);
  proposer.onReply(proposer.attempt, 'n1', promise(P, afterPut(P, 'v')), 900);
  t.is(proposer.onReply(proposer.attempt, 'n2', promise(P, afterPut(P, 'v')), 900), undefined);
  const later = ballotAt(300);
  const step = nextStep(proposer.onReply(proposer.attempt, 'n3', promise(later, afterPut(later, 'w')), 900), 'accept');
  t.is(text(step.state.value), 'w');
});

test('a repair round is retried if the replica being repaired rejects it', (t) => {
  const proposer = newProposer([], { requiredReplica: 'n3' });
  proposer.prepare(B);
  proposer.onReply(proposer.attempt, 'n1', promise(P, afterPut(P, 'v')), 900);
  proposer.onReply(proposer.attempt, 'n2', promise(P, afterPut(P, 'v')), 900);
  t.is(proposer.onReply(proposer.attempt, 'n3', refused(ballotAt(700)), 900)?.do, 'retry');
});

test('a consensus round for a policy change waits for promises from all replicas', (t) => {
  const proposer = newProposer([], { promises: 3 });
  proposer.prepare(B);
  proposer.onReply(proposer.attempt, 'n1', promise(P, afterPut(P, 'v')), 900);
  t.is(proposer.onReply(proposer.attempt, 'n2', promise(P, afterPut(P, 'v')), 900), undefined);
  t.is(proposer.onReply(proposer.attempt, 'n3', UNREACHABLE, 900)?.do, 'retry');
});
