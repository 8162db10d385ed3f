import test from 'ava';
import {
  BALLOT_TIME_MAX,
  compareBallots,
  NO_BALLOT,
  successor,
  type Ballot,
} from '../../../src/core/register/ballot.js';
import { applyOperations } from '../../../src/core/register/mutation.js';
import {
  accept,
  emptyRecord,
  prepare,
  type ReplicaRecord,
  type ReplicaContext,
} from '../../../src/core/register/register.js';
import { State } from '../../../src/core/register/state.js';
import { fc } from '../../property-testing.js';
import { ballotAt, putOperation } from './operations.js';

const NOW = 1_000_000;
const BOUND = 500_000;

function context(changes: Partial<ReplicaContext> = {}): ReplicaContext {
  return { now: NOW, clockBound: BOUND, floor: NO_BALLOT, ...changes };
}

/** The state that a put at this time leaves on an absent key. */
function written(ballot: Ballot, opTime = ballot.time): State {
  const operations = [putOperation(opTime, `v${ballot.time}`)];
  return applyOperations(State.absent(0), operations, { ballot, owner: null, now: NOW, windowSize: 4, lifetime: NOW })
    .state;
}

function changed(result: { kind: string; record?: ReplicaRecord }): ReplicaRecord {
  if (result.record === undefined) throw new Error(`expected a change, not ${result.kind}`);
  return result.record;
}

const promised = (ballot: Ballot, record = emptyRecord(NO_BALLOT)): ReplicaRecord =>
  changed(prepare(record, ballot, context()));
const accepted = (ballot: Ballot, record = emptyRecord(NO_BALLOT)): ReplicaRecord =>
  changed(accept(record, ballot, written(ballot), context()));

test('a prepare raises the promised ballot and keeps the accepted state', (t) => {
  const before = accepted(ballotAt(10));
  t.deepEqual(promised(ballotAt(20), before), { ...before, promised: ballotAt(20) });
});

test('a prepare at or below the promised ballot is rejected, reporting the promised and accepted ballots', (t) => {
  const record = promised(ballotAt(20), accepted(ballotAt(10)));
  const nack = { kind: 'nack', promised: ballotAt(20), accepted: ballotAt(10) };
  for (const time of [10, 15, 20]) t.deepEqual(prepare(record, ballotAt(time), context()), nack as never);
});

test('a duplicate prepare is rejected, reporting its own ballot as the promised one', (t) => {
  const own = ballotAt(20);
  t.like(prepare(promised(own), own, context()), { kind: 'nack', promised: own });
});

test('an accept at or above the promised ballot succeeds', (t) => {
  const record = promised(ballotAt(20));
  for (const time of [20, 21]) {
    const after = changed(accept(record, ballotAt(time), written(ballotAt(time)), context()));
    t.like(after, { promised: ballotAt(time), accepted: ballotAt(time) });
  }
});

test('an accept below the promise is nacked and changes nothing', (t) => {
  const record = promised(ballotAt(20), accepted(ballotAt(10)));
  const result = accept(record, ballotAt(19), written(ballotAt(19)), context());
  t.deepEqual(result, { kind: 'nack', promised: ballotAt(20), accepted: ballotAt(10) });
});

test('an accept below what was accepted is nacked', (t) => {
  const result = accept(accepted(ballotAt(20)), ballotAt(10), written(ballotAt(10)), context());
  t.like(result, { kind: 'nack', accepted: ballotAt(20) });
});

test('an accept raises the promise too', (t) => {
  const record = accepted(ballotAt(20));
  t.is(prepare(record, ballotAt(20), context()).kind, 'nack');
});

test('a duplicate accept succeeds even after a higher promise', (t) => {
  const record = accepted(ballotAt(20));
  const again = written(ballotAt(20));
  t.is(accept(record, ballotAt(20), again, context()).kind, 'unchanged');
  t.is(accept(promised(ballotAt(30), record), ballotAt(20), again, context()).kind, 'unchanged');
});

test('a second, different state under the same ballot is reported as a protocol violation and ignored', (t) => {
  const other = written(ballotAt(20), 19);
  t.is(accept(accepted(ballotAt(20)), ballotAt(20), other, context()).kind, 'alarm');
});

test('maxOpTime does not fall when a state with older operations is accepted', (t) => {
  const first = changed(accept(emptyRecord(NO_BALLOT), ballotAt(20), written(ballotAt(20), 900), context()));
  t.is(first.maxOpTime, 900);
  const second = changed(accept(first, ballotAt(30), written(ballotAt(30), 100), context()));
  t.is(second.maxOpTime, 900);
  const floor = changed(accept(second, ballotAt(40), State.absent(950), context()));
  t.is(floor.maxOpTime, 950);
});

test("a ballot beyond the skew bound is rejected with the replica's clock", (t) => {
  const edge = ballotAt(NOW + BOUND);
  t.is(prepare(emptyRecord(NO_BALLOT), edge, context()).kind, 'changed');
  const beyond = ballotAt(NOW + BOUND + 1);
  t.deepEqual(prepare(emptyRecord(NO_BALLOT), beyond, context()), { kind: 'skew', clock: NOW });
  t.deepEqual(accept(emptyRecord(NO_BALLOT), beyond, written(beyond), context()), { kind: 'skew', clock: NOW });
});

test('a key written by a fast clock stays writable with a ballot just above the stored one', (t) => {
  const fast = ballotAt(9_000_000);
  const record = changed(accept(emptyRecord(NO_BALLOT), fast, written(fast), context({ now: 9_000_000 })));
  t.is(accept(record, successor(fast), written(successor(fast)), context()).kind, 'changed');
  t.is(prepare(record, ballotAt(9_001_000), context()).kind, 'changed');
  t.is(prepare(record, ballotAt(9_001_001), context()).kind, 'skew');
});

test("a coordinator with a correct clock may outbid another replica's far-future ballot (D26)", (t) => {
  const empty = emptyRecord(NO_BALLOT);
  const above = ballotAt(9_000_000);
  const next = ballotAt(9_001_000);
  const named = (clock: number, ballot = next) => prepare(empty, ballot, context(), { above, clock }).kind;
  t.is(named(NOW + BOUND), 'changed');
  t.is(named(NOW + BOUND + 1), 'skew');
  t.is(named(NOW, ballotAt(9_001_001)), 'skew');
  t.is(accept(empty, next, written(next), context(), { above, clock: NOW }).kind, 'changed');
});

test('a malformed or out-of-range ballot is reported as a protocol violation', (t) => {
  for (const ballot of [NO_BALLOT, { ...ballotAt(20), time: BALLOT_TIME_MAX + 1 }, { ...ballotAt(20), sub: -1 }]) {
    t.is(prepare(emptyRecord(NO_BALLOT), ballot, context()).kind, 'alarm');
    t.is(accept(emptyRecord(NO_BALLOT), ballot, written(ballotAt(20)), context()).kind, 'alarm');
  }
});

test('a key with no state rejects ballots up to that of the newest purged tombstone', (t) => {
  const floor = ballotAt(100);
  const record = emptyRecord(floor);
  t.deepEqual(record, { promised: floor, accepted: NO_BALLOT, state: null, maxOpTime: 100 });
  for (const time of [99, 100]) {
    t.like(prepare(record, ballotAt(time), context({ floor })), { kind: 'nack', promised: floor });
    t.is(accept(record, ballotAt(time), written(ballotAt(time)), context({ floor })).kind, 'nack');
  }
  t.is(prepare(record, ballotAt(101), context({ floor })).kind, 'changed');
});

test('a key with only an old promise also rejects ballots up to that of the newest purged tombstone (D12)', (t) => {
  const record: ReplicaRecord = { promised: ballotAt(50), accepted: NO_BALLOT, state: null, maxOpTime: 0 };
  const floor = ballotAt(100);
  t.like(accept(record, ballotAt(60), written(ballotAt(60)), context({ floor })), { kind: 'nack', promised: floor });
  t.like(prepare(record, ballotAt(100), context({ floor })), { kind: 'nack', promised: floor });
});

test('purged tombstones do not restrict the ballots of a key that has a state', (t) => {
  const record = accepted(ballotAt(50));
  const floor = ballotAt(100);
  t.is(accept(record, ballotAt(60), written(ballotAt(60)), context({ floor })).kind, 'changed');
});

interface Sent {
  readonly kind: 'prepare' | 'accept';
  readonly ballot: Ballot;
  readonly opTime: number;
  readonly now: number;
}

const anySent: fc.Arbitrary<Sent> = fc.record({
  kind: fc.constantFrom('prepare', 'accept'),
  ballot: fc
    .tuple(fc.integer({ min: 1, max: 40 }), fc.constantFrom('a', 'b'), fc.integer({ min: 0, max: 2 }))
    .map(([time, node, sub]) => ballotAt(time * 400, node, sub)),
  opTime: fc.integer({ min: 1, max: 40 }),
  now: fc.integer({ min: 0, max: 20_000 }),
});

function perform(record: ReplicaRecord, { kind, ballot, opTime, now }: Sent): ReplicaRecord {
  const judged = context({ now, clockBound: 2_000 });
  const result =
    kind === 'prepare' ? prepare(record, ballot, judged) : accept(record, ballot, written(ballot, opTime), judged);
  return result.kind === 'changed' ? result.record : record;
}

test('promised, accepted and maxOpTime never fall, and promised is never below accepted', async (t) => {
  await fc.assert(
    fc.property(fc.array(anySent, { maxLength: 40 }), (messages) => {
      let record = emptyRecord(NO_BALLOT);
      for (const message of messages) {
        const before = record;
        record = perform(before, message);
        t.true(compareBallots(record.promised, before.promised) >= 0);
        t.true(compareBallots(record.accepted, before.accepted) >= 0);
        t.true(compareBallots(record.promised, record.accepted) >= 0);
        t.true(record.maxOpTime >= before.maxOpTime && record.maxOpTime >= (record.state?.opTimeMax ?? 0));
      }
    }),
  );
});

test('after a promise, no ballot below it is ever accepted', async (t) => {
  await fc.assert(
    fc.property(fc.array(anySent, { maxLength: 40 }), (messages) => {
      let record = emptyRecord(NO_BALLOT);
      let promise = NO_BALLOT;
      for (const message of messages) {
        const before = record;
        record = perform(before, message);
        if (record === before) continue;
        t.true(compareBallots(message.ballot, promise) >= 0);
        if (message.kind === 'prepare') promise = message.ballot;
      }
      t.pass();
    }),
  );
});
