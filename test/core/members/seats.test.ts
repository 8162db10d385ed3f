import test from 'ava';
import { doubtOf } from '../../../src/core/members/log-mark.js';
import { FIRST_SEATS, lostIn, withLearner, withoutLost, withVoter } from '../../../src/core/members/seats.js';

const N3 = { node: 'n3', log: 'a'.repeat(16) };
const AT = { address: 'host:1', clients: 'host:1', http: 'host:2' };
const N2 = { node: 'n2', log: 'b'.repeat(16) };

test('a node learns and then votes, each in an epoch of its own; asked twice, nothing changes', (t) => {
  const learning = withLearner(FIRST_SEATS, N3)!;
  t.deepEqual(learning, { ...FIRST_SEATS, epoch: 2, learner: N3 });
  t.is(withLearner(learning, N3), learning);
  const voting = withVoter(learning, N3)!;
  t.deepEqual(voting, { ...FIRST_SEATS, epoch: 3, logs: { n3: N3.log } });
  t.is(withVoter(voting, N3), voting);
  t.is(withLearner(voting, N3), voting, 'a late request takes no vote away');
});

test('one learns at a time, and nobody votes who has not learnt', (t) => {
  const learning = withLearner(FIRST_SEATS, N3)!;
  t.is(withLearner(learning, N2), undefined);
  t.is(withVoter(learning, N2), undefined);
  t.is(withVoter(FIRST_SEATS, N3), undefined);
});

test('a node that has forgotten once more begins again, in a new epoch', (t) => {
  const again = { ...N3, log: 'c'.repeat(16) };
  const learning = withLearner(withLearner(FIRST_SEATS, N3)!, again)!;
  t.deepEqual([learning.epoch, learning.learner], [3, again]);
  t.is(withVoter(learning, N3), undefined, 'its earlier log proves nothing');
});

test('a node that votes calls off what an earlier process of it had asked for, and others may learn again', (t) => {
  const voting = withVoter(withLearner(FIRST_SEATS, N3)!, N3)!;
  const mistaken = withLearner(voting, { ...N3, log: 'c'.repeat(16) })!;
  t.is(withLearner(mistaken, N2), undefined);
  const back = withVoter(mistaken, N3)!;
  t.deepEqual(back, { ...voting, epoch: 5 });
  t.deepEqual(withLearner(back, N2)?.learner, N2);
});

test('a node that has no keys any more, and is to leave, does not learn: others wait for nobody but those that stay', (t) => {
  const addresses = { n1: AT, n2: AT, n3: AT };
  const layout = { nodes: ['n1', 'n2'], replicas: 2, addresses, goal: null, move: null };
  t.is(withLearner({ ...FIRST_SEATS, layout }, N3), undefined);
  const goal = { nodes: ['n1', 'n2', 'n3'], replicas: 2 };
  t.deepEqual(withLearner({ ...FIRST_SEATS, layout: { ...layout, goal } }, N3)?.learner, N3, 'one that comes does');
});

test('a node whose memory was given up is lost until it has learnt, also one that was just learning', (t) => {
  const given = withoutLost(withLearner(FIRST_SEATS, N2)!, ['n2', 'n3'], { node: 'n1', log: 'd'.repeat(16) }, 50);
  t.deepEqual([given.epoch, given.learner, lostIn(given)], [52, null, ['n2', 'n3']]);
  const back = withVoter(withLearner(given, N3)!, N3)!;
  t.deepEqual(lostIn(back), ['n2']);
});

test('a log that is another one, or shorter than what was heard of it, is doubted', (t) => {
  const heard = { log: N3.log, position: 7 };
  t.is(doubtOf({ log: N3.log, position: 7 }, 'n1', heard), undefined);
  t.is(doubtOf({ log: N3.log, position: 9 }, 'n1', heard), undefined);
  t.regex(doubtOf({ log: N3.log, position: 6 }, 'n1', heard)!, /ended at entry 6 .* node n1 had heard of entry 7/);
  t.regex(doubtOf({ log: N2.log, position: 9 }, 'n1', heard)!, /node n1 last saw it with a different disk/);
});
