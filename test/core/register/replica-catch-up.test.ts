import test from 'ava';
import { NO_BALLOT } from '../../../src/core/register/ballot.js';
import {
  mergeForCatchUp,
  mergeForLearner,
  isAheadOfAcceptedState,
} from '../../../src/core/register/replica-catch-up.js';
import { emptyRecord, type ReplicaRecord } from '../../../src/core/register/register.js';
import { ballotAt } from './operations.js';
import { stateOf } from '../../conformance/records.js';

const [b1, b2, b3] = [ballotAt(10), ballotAt(20), ballotAt(30)];
const recordAt = (accepted = b2, promised = accepted): ReplicaRecord => ({
  promised,
  accepted,
  state: stateOf(),
  maxOpTime: 20,
});
const learntAt = (accepted = b2, maxOpTime = 20) => ({ accepted, state: stateOf(), maxOpTime });

test('catch-up adopts newer states and keeps local promises (rule 2d)', (t) => {
  t.deepEqual(mergeForCatchUp(recordAt(b1), learntAt(b2), NO_BALLOT).accepted, b2);
  t.deepEqual(mergeForCatchUp(recordAt(b2), learntAt(b1), NO_BALLOT).accepted, b2);
  t.deepEqual(mergeForCatchUp(recordAt(b1, b3), learntAt(b2), NO_BALLOT), { ...recordAt(b1, b3), maxOpTime: 20 });
  t.is(mergeForCatchUp(recordAt(b2), learntAt(b1, 99), NO_BALLOT).maxOpTime, 99, 'D28');
  t.deepEqual(
    mergeForCatchUp(emptyRecord(b2), learntAt(b1), b2).accepted,
    NO_BALLOT,
    'D5: a collected state is not restored',
  );
});

test("a learner adopts the voters' state and drops its own promises (rule 18d)", (t) => {
  const { promised, accepted } = mergeForLearner(recordAt(b1, b3), learntAt(b2), NO_BALLOT);
  t.deepEqual([promised, accepted], [b2, b2]);
  t.deepEqual(mergeForLearner(recordAt(b3), learntAt(b2), NO_BALLOT).accepted, b3, 'a newer local state is kept');
  const none = { accepted: NO_BALLOT, state: null, maxOpTime: 0 };
  t.deepEqual(
    mergeForLearner(recordAt(b1), none, b2).accepted,
    NO_BALLOT,
    'D23: an old disk copy does not resurrect a key',
  );
  t.deepEqual(mergeForLearner(recordAt(b3), none, b2).accepted, b3);
});

test('a promise or maxOpTime beyond the accepted state is detected', (t) => {
  const state = stateOf();
  const { opTimeMax } = state;
  t.false(isAheadOfAcceptedState({ promised: b2, accepted: b2, state, maxOpTime: opTimeMax }));
  t.true(isAheadOfAcceptedState({ promised: b3, accepted: b2, state, maxOpTime: opTimeMax }));
  t.true(isAheadOfAcceptedState({ promised: b2, accepted: b2, state, maxOpTime: opTimeMax + 1 }));
});
