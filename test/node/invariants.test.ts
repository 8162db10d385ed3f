/** Tests that a violation stops a node's components before they write, and that a peer's bad record does not. */
import { crc32 } from 'node:zlib';
import test, { type ExecutionContext } from 'ava';
import { recordCodec } from '../../src/adapters/disk/record-codec.js';
import { replicationCodec } from '../../src/adapters/wire/replication-codec.js';
import { InvariantViolation, type Invariant } from '../../src/core/invariants.js';
import { ENTRY_HEAD_BYTES } from '../../src/core/log/entry.js';
import { INITIAL_MEMBERSHIP_CONFIG } from '../../src/core/members/membership-config.js';
import { peerPositionViolation } from '../../src/core/members/wal-position.js';
import { NO_BALLOT } from '../../src/core/register/ballot.js';
import { WriteAheadLog } from '../../src/node/log/write-ahead-log.js';
import { LocalMembership, type LocalMembershipDeps } from '../../src/node/members/local-membership.js';
import { Replica } from '../../src/node/replica/replica.js';
import type { WalDisk } from '../../src/ports/wal-disk.js';
import { recordOf, textRecord } from '../conformance/records.js';
import { FakeStore } from './fake-store.js';
import { emptyStreams } from './fake-network.js';
import { TestCluster } from './test-cluster.js';
import { Timeline } from './timeline.js';

const ID = '00c0ffee00c0ffee';
const ignore = (): void => undefined;

/** Stands in for the process exit. */
class Exit {
  readonly #errors: Error[] = [];
  readonly onFatal = (error: Error): void => void this.#errors.push(error);

  /** Checks that `run` reports the violation as fatal and does not continue. */
  expect(t: ExecutionContext, invariant: Invariant, run: () => void): InvariantViolation {
    const violation = t.throws(run, { instanceOf: InvariantViolation, message: new RegExp(invariant) });
    t.deepEqual(this.#errors.splice(0), [violation]);
    return violation;
  }
}

function replicaBench() {
  const [exit, timeline] = [new Exit(), new Timeline()];
  const store = new FakeStore(timeline);
  const replica = new Replica({
    self: { node: 'n1', incarnation: ID },
    clock: timeline.clock(),
    store,
    log: { debug: ignore, info: ignore, warn: ignore, error: ignore },
    random: { unit: () => 0.5, hex64: () => ID },
    cacheBytesMax: 1e6,
    ownerWriteCodec: replicationCodec,
    recordCodec,
    floor: NO_BALLOT,
    piggyback: () => undefined,
    onFatal: exit.onFatal,
  });
  replica.watchedBy({ changed: ignore, ownerWriteApplied: ignore, late: ignore });
  return { exit, timeline, store, replica };
}

test('a violating record is not cached, written or acknowledged, and its value is not reported', (t) => {
  const { exit, timeline, store, replica } = replicaBench();
  const [kept, older] = [recordOf({}, 2), textRecord('secret')];
  replica.learn('vote', 'k', () => kept, ignore);
  timeline.settle();
  const { facts } = exit.expect(t, 'accepted-never-decreases', () => replica.learn('vote', 'k', () => older, t.fail));
  timeline.settle();
  t.is(store.writes.length, 1);
  t.deepEqual(replica.cachedNewest('k')?.accepted, kept.accepted);
  const [before, after] = [kept, older].map(({ promised, accepted, maxOpTime }) => ({
    promised,
    accepted,
    hasState: true,
    maxOpTime,
  }));
  t.deepEqual(facts, { cause: 'vote', key: 'k', before, after, floor: NO_BALLOT });
});

test('a commit that did not advance the WAL violates commit-is-in-wal, and is not acknowledged', (t) => {
  const { exit, timeline, store, replica } = replicaBench();
  store.write = (_batch, done) => timeline.defer(() => done(null));
  replica.learn('vote', 'k', () => recordOf(), t.fail);
  exit.expect(t, 'commit-is-in-wal', () => timeline.settle());
});

function walBench() {
  const exit = new Exit();
  /** The callbacks that complete the appends. */
  const writes: ((error: null) => void)[] = [];
  const disk: WalDisk = {
    segments: [],
    add: () => ({ read: () => new Uint8Array(0), write: (_at, _bytes, done) => void writes.push(done) }),
    checksum: (bytes) => crc32(bytes),
    close: ignore,
  };
  const [wal] = WriteAheadLog.open({ disk, onFatal: exit.onFatal }, { id: ID, position: 0 });
  return { exit, writes, wal, append: () => wal.append(new Uint8Array(ENTRY_HEAD_BYTES), ignore) };
}

test('a second append in flight violates wal-appends-in-sequence, and is not written', (t) => {
  const { exit, writes, append } = walBench();
  append();
  exit.expect(t, 'wal-appends-in-sequence', append);
  t.is(writes.length, 1);
});

test('a checkpoint beyond the durable position or before the last one violates checkpoint-is-within-wal', (t) => {
  const { exit, writes, wal, append } = walBench();
  append();
  exit.expect(t, 'checkpoint-is-within-wal', () => wal.release(1));
  writes[0]!(null);
  wal.release(1);
  exit.expect(t, 'checkpoint-is-within-wal', () => wal.release(0));
});

test("a lower position in a peer's WAL violates peer-position-never-decreases, unless the WAL is new", (t) => {
  const known = { log: ID, position: 5 };
  t.is(peerPositionViolation(known, { log: ID, position: 4 }), 'peer-position-never-decreases');
  t.is(peerPositionViolation(known, known), undefined);
  t.is(peerPositionViolation(known, { log: 'b'.repeat(16), position: 0 }), undefined);
});

function membershipBench() {
  const exit = new Exit();
  /** One callback or more for each write. */
  const waiting: (() => void)[] = [];
  const replica = { writeMetadata: ignore, whenWritten: (run: () => void) => waiting.push(run) };
  const deps = { context: { replica }, ring: { members: [] }, heard: { expect: ignore }, onFatal: exit.onFatal };
  const membership = new LocalMembership(deps as unknown as LocalMembershipDeps, INITIAL_MEMBERSHIP_CONFIG);
  return { exit, waiting, membership };
}

test('writing an older configuration over a newer one violates epoch-never-decreases', (t) => {
  const { exit, waiting, membership } = membershipBench();
  const config = { ...INITIAL_MEMBERSHIP_CONFIG, epoch: 3 };
  membership.adopt(config, true, ignore);
  waiting.length = 0;
  config.epoch = 2;
  exit.expect(t, 'epoch-never-decreases', () => membership.write());
  t.deepEqual(waiting, []);
});

test('a configuration that is used before its write ends violates epoch-is-durable-before-use', (t) => {
  const { exit, waiting, membership } = membershipBench();
  membership.adopt({ ...INITIAL_MEMBERSHIP_CONFIG, epoch: 2 }, true, () => t.fail());
  exit.expect(t, 'epoch-is-durable-before-use', waiting.at(-1)!);
  t.is(membership.now.epoch, 1);
});

for (const [how, streams] of [
  ['in a range stream', true],
  ['key by key', false],
] as const)
  test(`a learner refuses a state without a ballot that is copied ${how}, and fetches the key again`, (t) => {
    const cluster = new TestCluster({ nodes: ['n1', 'n2', 'n3', 'n4'] });
    const key = cluster.key('n2', 'n3', 'n4');
    cluster.written('n2', key, 'value', 'ALL');
    let damaged = 0;
    cluster.network.passes = ({ frame }) => {
      if (!streams) emptyStreams(frame);
      for (const reply of frame.kind === 'repaired' ? frame.replies : [])
        for (const record of reply.kind === 'records' ? reply.records : reply.kind === 'record' ? [reply] : [])
          if (damaged++ === 0) Object.assign(record, { accepted: NO_BALLOT });
      return true;
    };
    const { node, store, fatal } = cluster.of('n1');
    node.changeMembers({ kind: 'remove', node: 'n4' }, ignore);
    for (let ms = 0; ms < 60_000 && node.layout.nodes.includes('n4'); ms += 100) cluster.timeline.advance(100);
    t.true(damaged > 1);
    t.deepEqual(fatal, []);
    t.true(store.records.get(key)?.state?.hasValue);
  });
