import test from 'ava';
import { BALLOT_SUB_MAX, compareBallots, NO_BALLOT, sameBallot, successor } from '../../../src/core/register/ballot.js';
import { applyOwnerWrite, ownerBallot, type OwnerWriteContext } from '../../../src/core/register/owner-path.js';
import { accept, emptyRecord, type ReplicaRecord } from '../../../src/core/register/register.js';
import { sameState } from '../../../src/core/register/state.js';
import { versionOf } from '../../../src/core/register/version.js';
import { fc } from '../../property-testing.js';
import { ballotAt, deleteOperation, putOperation, stateWith, text } from './operations.js';
import { afterPut, OTHER, recordOf, SELF } from './proposers.js';

const P = ballotAt(100);
const HELD = recordOf(P, afterPut(P, 'v'));
const context: OwnerWriteContext = { now: 900, windowSize: 4, lifetime: 1_000 };
const put = putOperation(300, 'w');
const own = { self: SELF, operation: put };

test("a key's owner skips the prepare round by using the next ballot after the accepted one", (t) => {
  t.deepEqual(ownerBallot(HELD, own), successor(P));
  t.is(ownerBallot(HELD, { ...own, self: OTHER }), undefined, 'another process owns the key');
  t.is(
    ownerBallot(HELD, { ...own, self: { ...SELF, incarnation: 'f'.repeat(16) } }),
    undefined,
    'a restarted node loses ownership',
  );
  t.is(ownerBallot({ ...HELD, promised: ballotAt(101) }, own), undefined, 'a higher ballot was promised');
  t.deepEqual(ownerBallot({ ...HELD, promised: successor(P) }, own), successor(P), 'the successor itself was promised');
  t.is(ownerBallot(emptyRecord(NO_BALLOT), own), undefined, 'the key has no state');
  t.is(
    ownerBallot({ ...HELD, state: stateWith(HELD.state!, { owner: null }) }, own),
    undefined,
    'the key has no owner',
  );
  t.is(
    ownerBallot({ ...HELD, state: stateWith(HELD.state!, { blind: true }) }, own),
    undefined,
    'the state was written without a prepare',
  );
  t.is(ownerBallot(HELD, { ...own, above: ballotAt(101) }), undefined, 'the session has seen a higher ballot');
  t.is(
    ownerBallot({ ...HELD, accepted: { ...P, sub: BALLOT_SUB_MAX } }, own),
    undefined,
    "the ballot's counter is at its maximum",
  );
});

test('a write that may fall back to last-writer-wins never commits under a ballot older than its operation id', (t) => {
  const blind = putOperation(300, 'w', { form: 'blind' });
  t.is(ownerBallot(HELD, { self: SELF, operation: blind }), undefined);
  const below = putOperation(60, 'w', { form: 'lww' });
  t.deepEqual(ownerBallot(HELD, { self: SELF, operation: below }), successor(P));
});

test('the single-round write path declines duplicates, outdated operations and writes blocked by a promise', (t) => {
  const once = applyOwnerWrite(HELD, put, context)!;
  t.like(once.outcome, { kind: 'applied', existed: true, replayed: false });
  t.is(text(once.record.state.value), 'w');
  t.like(once.record.state, { owner: SELF, version: versionOf(successor(P), 0) });
  t.is(applyOwnerWrite(once.record, put, context), undefined, 'duplicate operation');
  t.is(applyOwnerWrite(HELD, putOperation(0, 'old'), context), undefined, 'older than the window');
  t.is(applyOwnerWrite({ ...HELD, promised: ballotAt(101) }, put, context), undefined, 'blocked by a promise');
});

test('the single-round write path records a failed condition, so that a retry fails too', (t) => {
  const failed = applyOwnerWrite(HELD, putOperation(300, 'w', { expect: 'absent' }), context)!;
  t.is(failed.outcome.kind, 'mismatch');
  t.is(text(failed.record.state.value), 'v');
  t.is(failed.record.state.window.size, HELD.state!.window.size + 1);
});

const operations = fc.record({
  time: fc.integer({ min: 60, max: 3_000 }),
  now: fc.integer({ min: 900, max: 4_000 }),
  what: fc.constantFrom('put', 'short-lived', 'create', 'delete'),
});

test('applying the operation and accepting the full state produce the same record', async (t) => {
  await fc.assert(
    fc.property(fc.array(operations, { maxLength: 20 }), (steps) => {
      let [owner, peer, sent]: ReplicaRecord[] = [HELD, HELD, HELD] as const;
      for (const [index, { time, now, what }] of steps.entries()) {
        const op =
          what === 'delete'
            ? deleteOperation(time)
            : putOperation(time, String(index), {
                ...(what === 'create' && { expect: 'absent' }),
                ...(what === 'short-lived' && { ttlMs: 1 }),
              });
        const at = { ...context, now };
        const made = applyOwnerWrite(owner, op, at);
        t.is(applyOwnerWrite(peer, op, at) === undefined, made === undefined);
        if (made === undefined) continue;
        t.true(compareBallots(made.record.accepted, owner.accepted) > 0);
        peer = applyOwnerWrite(peer, op, at)!.record;
        const brought = accept(sent, made.record.accepted, made.record.state, { now: 1, clockBound: 1, floor: P });
        if (brought.kind === 'changed') sent = brought.record;
        owner = made.record;
        for (const other of [peer, sent]) {
          t.true(sameBallot(other.accepted, owner.accepted));
          t.true(sameState(other.state!, owner.state!));
          t.is(other.maxOpTime, owner.maxOpTime);
        }
      }
    }),
  );
});
