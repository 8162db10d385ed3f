import assert from 'node:assert/strict';
import test from 'ava';
import type { Invariant } from '../../../src/core/invariants.js';
import { maxBallot, NO_BALLOT } from '../../../src/core/register/ballot.js';
import { applyOwnerWrite } from '../../../src/core/register/owner-path.js';
import { floorViolation, recordViolation, type ChangeCause } from '../../../src/core/register/record-invariants.js';
import { accept, emptyRecord, prepare, type ReplicaRecord } from '../../../src/core/register/register.js';
import { mergeForCatchUp, mergeForCopy, mergeForLearner } from '../../../src/core/register/replica-catch-up.js';
import { State } from '../../../src/core/register/state.js';
import { floorAfterPurge } from '../../../src/core/repair/tombstone-gc.js';
import { fc } from '../../property-testing.js';
import { crowdedBallot } from '../arbitraries.js';
import { ballotAt, bytes, putOperation, stateWith } from './operations.js';

const TOMBSTONE = State.absent(0);
const VALUE = stateWith(TOMBSTONE, { value: bytes('value') });
const attempt = { time: 1, incarnation: 'a'.repeat(16), slot: 0, generation: 0 };
const LOCKED = stateWith(TOMBSTONE, {
  intent: { attempt, holdMs: 1, recoverAt: 1, stamp: TOMBSTONE.version, write: null },
});

function record(promised: number, accepted: number, state: State | null = VALUE, maxOpTime = 5): ReplicaRecord {
  return { promised: ballotAt(promised), accepted: accepted === 0 ? NO_BALLOT : ballotAt(accepted), state, maxOpTime };
}

const FLOOR = ballotAt(10);
const EMPTY = emptyRecord(FLOOR);

const VIOLATIONS: readonly (readonly [Invariant, string, ChangeCause, ReplicaRecord, ReplicaRecord])[] = [
  ['accepted-never-decreases', 'an older accept', 'vote', record(30, 30), record(30, 20)],
  ['accepted-never-decreases', 'an older copy', 'learn', record(30, 30), record(20, 20)],
  ['accepted-never-decreases', "a learner's deletion above the floor", 'learn', record(30, 30), EMPTY],
  ['promised-never-decreases', 'a lower promise', 'vote', record(40, 20), record(30, 20)],
  ['max-op-time-never-decreases', 'a lower maxOpTime', 'vote', record(20, 20), record(30, 30, VALUE, 4)],
  ['accept-keeps-promise', 'an accept below the promise', 'vote', record(40, 20), record(40, 30)],
  ['accept-exceeds-floor', 'a first accept at the floor', 'vote', EMPTY, record(10, 10, VALUE, 10)],
  ['one-state-per-ballot', 'a second state for a ballot', 'vote', record(20, 20), record(20, 20, TOMBSTONE)],
  ['state-has-ballot', 'a ballot without a state', 'vote', record(20, 20), record(30, 30, null)],
  ['state-has-ballot', 'a state without a ballot', 'learn', EMPTY, record(30, 0)],
  ['purge-removes-only-tombstones', 'a purged value', 'purge', record(9, 9), EMPTY],
  ['purge-removes-only-tombstones', 'a purged intent', 'purge', record(9, 9, LOCKED), EMPTY],
  ['floor-covers-purged-record', 'a purged promise above the floor', 'purge', record(11, 9, TOMBSTONE), EMPTY],
  ['floor-covers-purged-record', 'a purged accept above the floor', 'purge', record(9, 11, TOMBSTONE), EMPTY],
  ['floor-covers-purged-record', 'a purged maxOpTime above the floor', 'purge', record(9, 9, TOMBSTONE, 11), EMPTY],
];

for (const [invariant, change, cause, before, after] of VIOLATIONS)
  test(`${change} violates ${invariant}`, (t) => {
    t.is(recordViolation(cause, before, after, FLOOR), invariant);
  });

test('a lower floor violates floor-never-decreases', (t) => {
  t.deepEqual(
    [9, 10, 11].map((time) => floorViolation(FLOOR, ballotAt(time))),
    ['floor-never-decreases', undefined, undefined],
  );
});

const ballotOrNone = fc.oneof(fc.constant(NO_BALLOT), crowdedBallot, crowdedBallot);
const anyState = fc.constantFrom(TOMBSTONE, VALUE, LOCKED, State.absent(2));
/** Every record that the disk format can hold, including those whose promise is below the accepted ballot. */
const anyRecord = fc
  .record({ promised: ballotOrNone, accepted: ballotOrNone, state: anyState, maxOpTime: fc.nat(4) })
  .map((one): ReplicaRecord => ({ ...one, state: one.accepted === NO_BALLOT ? null : one.state }));

test('no stored record and no message makes a protocol rule violate an invariant', async (t) => {
  const holds = fc.property(anyRecord, anyRecord, ballotOrNone, anyState, (before, sent, floor, state) => {
    const context = { now: 1, clockBound: 1, floor };
    const ownerContext = { now: 1, windowSize: 4, lifetime: 10 };
    const votes = [prepare(before, sent.promised, context), accept(before, sent.promised, state, context)];
    const check = (cause: ChangeCause, after: ReplicaRecord | undefined, floorAfter = floor): void =>
      assert.equal(after && recordViolation(cause, before, after, floorAfter), undefined);
    for (const vote of votes) if (vote.kind === 'changed') check('vote', vote.record);
    check('vote', applyOwnerWrite(before, putOperation(sent.maxOpTime + 1, 'new'), ownerContext)?.record);
    check('vote', mergeForCatchUp(before, sent, floor));
    for (const merge of [mergeForCatchUp, mergeForCopy, mergeForLearner]) check('learn', merge(before, sent, floor));
    check('drop', emptyRecord(floor));
    const purged = floorAfterPurge(before, before.accepted, 10);
    if (purged !== undefined) check('purge', emptyRecord(maxBallot(floor, purged)), maxBallot(floor, purged));
  });
  await t.notThrowsAsync(fc.assert(holds, { numRuns: 5_000 }));
});
