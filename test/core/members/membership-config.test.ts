import test from 'ava';
import { dataLossEvidence } from '../../../src/core/members/wal-position.js';
import {
  INITIAL_MEMBERSHIP_CONFIG,
  lostNodesIn,
  withLearner,
  withLossAccepted,
  withVoter,
} from '../../../src/core/members/membership-config.js';

const N3 = { node: 'n3', log: 'a'.repeat(16) };
const AT = { address: 'host:1', clients: 'host:1', http: 'host:2' };
const N2 = { node: 'n2', log: 'b'.repeat(16) };

test('becoming a learner and becoming a voter each take one epoch and are idempotent', (t) => {
  const learning = withLearner(INITIAL_MEMBERSHIP_CONFIG, N3)!;
  t.deepEqual(learning, { ...INITIAL_MEMBERSHIP_CONFIG, epoch: 2, learner: N3 });
  t.is(withLearner(learning, N3), learning);
  const voting = withVoter(learning, N3)!;
  t.deepEqual(voting, { ...INITIAL_MEMBERSHIP_CONFIG, epoch: 3, logs: { n3: N3.log } });
  t.is(withVoter(voting, N3), voting);
  t.is(withLearner(voting, N3), voting, 'a delayed request does not demote the voter');
});

test('there is at most one learner, and only the learner can be promoted', (t) => {
  const learning = withLearner(INITIAL_MEMBERSHIP_CONFIG, N3)!;
  t.is(withLearner(learning, N2), undefined);
  t.is(withVoter(learning, N2), undefined);
  t.is(withVoter(INITIAL_MEMBERSHIP_CONFIG, N3), undefined);
});

test('a node that loses data again restarts recovery in a new epoch', (t) => {
  const again = { ...N3, log: 'c'.repeat(16) };
  const learning = withLearner(withLearner(INITIAL_MEMBERSHIP_CONFIG, N3)!, again)!;
  t.deepEqual([learning.epoch, learning.learner], [3, again]);
  t.is(withVoter(learning, N3), undefined, 'the previous WAL cannot be promoted');
});

test('a voter undoes a demotion to learner caused by a request sent before its restart', (t) => {
  const voting = withVoter(withLearner(INITIAL_MEMBERSHIP_CONFIG, N3)!, N3)!;
  const mistaken = withLearner(voting, { ...N3, log: 'c'.repeat(16) })!;
  t.is(withLearner(mistaken, N2), undefined);
  const back = withVoter(mistaken, N3)!;
  t.deepEqual(back, { ...voting, epoch: 5 });
  t.deepEqual(withLearner(back, N2)?.learner, N2);
});

test('a leaving node with no keys cannot become the learner', (t) => {
  const addresses = { n1: AT, n2: AT, n3: AT };
  const layout = { nodes: ['n1', 'n2'], replicas: 2, addresses, goal: null, move: null };
  t.is(withLearner({ ...INITIAL_MEMBERSHIP_CONFIG, layout }, N3), undefined);
  const goal = { nodes: ['n1', 'n2', 'n3'], replicas: 2 };
  t.deepEqual(
    withLearner({ ...INITIAL_MEMBERSHIP_CONFIG, layout: { ...layout, goal } }, N3)?.learner,
    N3,
    'a joining node can become the learner',
  );
});

test('a node declared lost stays lost until it has recovered, even if it was the learner', (t) => {
  const given = withLossAccepted(
    withLearner(INITIAL_MEMBERSHIP_CONFIG, N2)!,
    ['n2', 'n3'],
    { node: 'n1', log: 'd'.repeat(16) },
    50,
  );
  t.deepEqual([given.epoch, given.learner, lostNodesIn(given)], [52, null, ['n2', 'n3']]);
  const back = withVoter(withLearner(given, N3)!, N3)!;
  t.deepEqual(lostNodesIn(back), ['n2']);
});

test('a different WAL id or a lower position indicates data loss', (t) => {
  const heard = { log: N3.log, position: 7 };
  t.is(dataLossEvidence({ log: N3.log, position: 7 }, 'n1', heard), undefined);
  t.is(dataLossEvidence({ log: N3.log, position: 9 }, 'n1', heard), undefined);
  t.regex(dataLossEvidence({ log: N3.log, position: 6 }, 'n1', heard)!, /ended at entry 6 .* node n1 had seen entry 7/);
  t.regex(
    dataLossEvidence({ log: N2.log, position: 9 }, 'n1', heard)!,
    /node n1 last saw this node with a different disk/,
  );
});
