import test from 'ava';
import type { Ballot } from '../../../src/core/register/ballot.js';
import { CounterfactualRead } from '../../../src/core/live/counterfactual-read.js';
import type { HeldVersion } from '../../../src/core/live/staleness.js';
import { versionOf } from '../../../src/core/register/version.js';
import { ballotAt } from '../register/operations.js';

const NOW = 5_000_000;
const [old, recent] = [ballotAt(1), ballotAt(2)];

function held(ballot: Ballot): HeldVersion {
  return { accepted: ballot, version: versionOf(ballot, 0), lww: false, isAbsent: false };
}

function startRead(): CounterfactualRead {
  return new CounterfactualRead({
    self: 'n1',
    replicas: ['n1', 'n2', 'n3'],
    begunAt: NOW,
  });
}

test("a consistency level's estimated latency is that of the slowest replica it needs", (t) => {
  const read = startRead();
  read.onHeld('n1', held(recent), 0.25);
  read.onHeld('n3', held(recent), 2);
  read.onHeld('n2', held(recent), 9);
  const { levels, replicas } = read.observe();
  t.deepEqual(
    [levels.ONE, levels.QUORUM, levels.ALL].map((answer) => answer?.latencyMs),
    [0.25, 2, 9],
  );
  t.deepEqual(
    replicas.map(({ node, answer }) => [node, answer?.latencyMs]),
    [
      ['n1', 0.25],
      ['n2', 9],
      ['n3', 2],
    ],
  );
});

test('a stale local replica makes ONE stale and adds a repair round to higher levels', (t) => {
  const read = startRead();
  read.onHeld('n1', held(old), 0);
  read.onHeld('n2', held(recent), 3);
  read.onHeld('n3', held(old), 4);
  read.onAcknowledged('n2', [{ version: versionOf(recent, 0), at: NOW - 40_000 }]);
  const { levels, replicas, actual, lastWrite } = read.observe({ level: 'ONE', begunAt: NOW, held: held(old) });
  t.deepEqual(levels, {
    ONE: { latencyMs: 0, stale: { versions: 1, ms: 40 }, repairs: false },
    QUORUM: { latencyMs: 6, stale: undefined, repairs: true },
    ALL: { latencyMs: 8, stale: undefined, repairs: true },
  });
  t.deepEqual(
    replicas.map(({ answer }) => answer?.stale !== undefined),
    [true, false, true],
  );
  t.deepEqual(actual, { level: 'ONE', isStale: true });
  t.deepEqual(lastWrite, { msAgo: 40, writer: 'n2' });
});

test('a quorum of two stale replicas is stale', (t) => {
  const read = startRead();
  read.onHeld('n1', held(old), 0);
  read.onHeld('n3', held(old), 1);
  read.onHeld('n2', held(recent), 2);
  read.onAcknowledged('n2', [{ version: versionOf(recent, 0), at: NOW - 1_000 }]);
  const { levels } = read.observe();
  t.truthy(levels.QUORUM?.stale);
  t.is(levels.ALL?.stale, undefined);
});

test('a sampled read counts as failed at each consistency level for which too few replicas reply', (t) => {
  const read = startRead();
  read.onHeld('n1', held(old), 0);
  read.onHeld('n2', held(old), 1);
  read.onSilence('n3');
  const { levels, replicas } = read.observe();
  t.truthy(levels.QUORUM);
  t.is(levels.ALL, undefined);
  t.is(replicas[2]?.answer, undefined);
});

test('lastWrite is the latest write acknowledged before the read', (t) => {
  const read = startRead();
  read.onHeld('n1', held(recent), 0);
  read.onAcknowledged('n1', [{ version: versionOf(old, 0), at: NOW - 9_000 }]);
  read.onAcknowledged('n2', [
    { version: versionOf(recent, 0), at: NOW - 2_000 },
    { version: versionOf(ballotAt(3), 0), at: NOW + 2_000 },
  ]);
  t.deepEqual(read.observe().lastWrite, { msAgo: 2, writer: 'n2' });
  const own = startRead();
  own.onAcknowledged('n1', [{ version: versionOf(old, 0), at: NOW - 9_000 }]);
  t.deepEqual(own.observe().lastWrite, { msAgo: 9, writer: 'n1' });
});
