import test from 'ava';
import type { Ballot } from '../../../src/core/register/ballot.js';
import { stalenessOf, type HeldVersion, type StalenessEvidence } from '../../../src/core/live/staleness.js';
import { NO_VERSION, versionOf } from '../../../src/core/register/version.js';
import { ballotAt } from '../register/operations.js';

const MS = 1_000;
const NOW = 10_000 * MS;

function held(ballot: Ballot, fields: Partial<HeldVersion> = {}): HeldVersion {
  return { accepted: ballot, version: versionOf(ballot, 0), lww: false, isAbsent: false, ...fields };
}

function acknowledged(ballot: Ballot, at: number) {
  return { version: versionOf(ballot, 0), at };
}

function known(fields: Partial<StalenessEvidence>): StalenessEvidence {
  return { replicas: 3, begunAt: NOW, acknowledged: [], held: [], ...fields };
}

const old = ballotAt(1);
const [first, second, third] = [ballotAt(1, 'n1', 1), ballotAt(1, 'n1', 2), ballotAt(5, 'n2')];

test('staleness is the number of missed writes and the age of the first', (t) => {
  const writes = [
    acknowledged(old, NOW - 900 * MS),
    acknowledged(first, NOW - 70 * MS),
    acknowledged(second, NOW - 50 * MS),
    acknowledged(third, NOW - 20 * MS),
  ];
  const all = known({ acknowledged: writes, held: [held(old), held(third)] });
  t.deepEqual(stalenessOf(held(old), all), { versions: 3, ms: 70 });
  t.deepEqual(stalenessOf(held(second), all), { versions: 1, ms: 20 });
  t.is(stalenessOf(held(third), all), undefined);
});

test('a write acknowledged after the read started does not make it stale', (t) => {
  const later = known({ acknowledged: [acknowledged(first, NOW + 1)], held: [held(old), held(first)] });
  t.is(stalenessOf(held(old), later), undefined);
});

test('an unacknowledged write in flight does not make a read stale', (t) => {
  t.is(stalenessOf(held(old), known({ held: [held(old), held(old), held(third)] })), undefined);
});

test('a read is stale if it misses a write that a majority holds', (t) => {
  t.deepEqual(stalenessOf(held(old), known({ held: [held(old), held(third), held(third)] })), { versions: 1, ms: 0 });
});

test('a write that may have reached a majority only after the read started does not make it stale', (t) => {
  const inFlight = held(first, { writtenAt: NOW - 50 * MS });
  t.is(stalenessOf(held(old), known({ held: [held(old), inFlight, inFlight] })), undefined);
  const slow = known({ acknowledged: [acknowledged(first, NOW + 1)], held: [held(old), held(first), held(first)] });
  t.is(stalenessOf(held(old), slow), undefined);
});

test('a read is stale if it misses an old LWW write held by one replica', (t) => {
  const lww = held(ballotAt(NOW - 3_000 * MS), { lww: true });
  t.deepEqual(stalenessOf(held(old), known({ held: [held(old), lww] })), { versions: 1, ms: 3_000 });
  const young = held(ballotAt(NOW - 300 * MS), { lww: true });
  t.is(stalenessOf(held(old), known({ held: [held(old), young] })), undefined);
});

test('a read is not stale if another replica holds the same version under a later ballot', (t) => {
  const again: HeldVersion = { ...held(third), version: versionOf(old, 0) };
  t.is(stalenessOf(held(old), known({ held: [held(old), again, again] })), undefined);
});

test('a missing record is not stale compared with a tombstone', (t) => {
  const never: HeldVersion = { accepted: NO_VERSION, version: NO_VERSION, lww: false, isAbsent: true };
  const deleted = held(third, { isAbsent: true });
  const all = known({ acknowledged: [acknowledged(third, NOW - MS)], held: [never, deleted, deleted] });
  t.is(stalenessOf(never, all), undefined);
  t.deepEqual(stalenessOf(held(old), all), { versions: 1, ms: 1 });
});
