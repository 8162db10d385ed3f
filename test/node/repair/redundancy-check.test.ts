import test from 'ava';
import { NO_BALLOT, type Ballot } from '../../../src/core/register/ballot.js';
import { headerOf, isDamaged } from '../../../src/core/register/damaged-record.js';
import { emptyRecord, type ReplicaRecord } from '../../../src/core/register/register.js';
import type { RepairReply, RepairRequest } from '../../../src/core/repair/repair-message.js';
import { inspect } from '../../../src/core/repair/tombstone-gc.js';
import type { ReplySink } from '../../../src/node/peers/pending-replies.js';
import { checkRedundancy, type Redundancy } from '../../../src/node/repair/redundancy-check.js';
import { ballotAt, recordOf } from '../../conformance/records.js';
import { Timeline } from '../timeline.js';

interface FakeReplica {
  readonly record?: ReplicaRecord;
  readonly floor?: Ballot;
  readonly isDown?: boolean;
  readonly isLearner?: boolean;
}

function replyOf({ record, floor = NO_BALLOT, isLearner }: FakeReplica, { kind }: RepairRequest): RepairReply {
  const held = record ?? emptyRecord(floor);
  if (kind === 'record') return { kind, ...(isDamaged(held) ? emptyRecord(NO_BALLOT) : held) };
  if (kind === 'ahead') return { kind, keys: [], more: false, floor };
  return isLearner === true
    ? { kind: 'declined', reason: 'learning' }
    : { kind: 'inspected', ...inspect(held), epoch: 1 };
}

/** Checks a record that was written at time 5. The first replica is the asking node. */
function check(...replicas: FakeReplica[]): Promise<Redundancy> {
  const deps = {
    self: { node: '0' },
    ring: { replicasOf: () => Object.keys(replicas) },
    space: { headroomBytes: replicas[0]!.isDown === true ? 0 : Infinity },
    clock: new Timeline().clock(),
    replica: {
      durable: (_: string, use: (record: ReplicaRecord) => void) => {
        if (replicas[0]!.isDown !== true) use(replicas[0]!.record ?? emptyRecord(NO_BALLOT));
      },
    },
    links: {
      isUp: (peer: string) => replicas[Number(peer)]!.isDown !== true,
      repair: (peer: string, request: RepairRequest, sink: ReplySink) =>
        sink.onReply(0, peer, { kind: 'repaired', reply: replyOf(replicas[Number(peer)]!, request) }),
    },
  } as unknown as Parameters<typeof checkRedundancy>[0];
  const old = { key: 'key', accepted: ballotAt(5), writtenAt: ballotAt(5).time };
  return new Promise((resolve) => checkRedundancy(deps, 1, old, resolve));
}

const [older, same, newer] = [4, 5, 6].map((time) => ({ record: recordOf({}, time) }));

test('a record is redundant once a majority, which may include this node, has it or a newer one', async (t) => {
  t.is(await check({}, same!, newer!), 'redundant');
  t.is(await check(same!, { isDown: true }, same!), 'redundant');
  t.is(await check({}, same!, older!), 'needed');
  t.is(await check({}, {}, {}), 'needed');
});

test('an older value under a higher ballot does not replace a record', async (t) => {
  const rewritten = { record: { ...older!.record, accepted: ballotAt(9), promised: ballotAt(9) } };
  t.is(await check(rewritten, rewritten, rewritten), 'needed');
});

test('a damaged copy does not count, even below the ballot floor', async (t) => {
  const damaged = { record: headerOf(same!.record), floor: ballotAt(9) };
  t.is(await check({}, same!, damaged), 'needed');
  t.is(await check(damaged, same!, older!), 'needed');
});

test('an absent key counts as purged only on a voter whose ballot floor covers the record', async (t) => {
  const purged = { floor: ballotAt(5) };
  t.is(await check({}, purged, purged), 'redundant');
  t.is(await check({}, purged, { floor: ballotAt(4) }), 'needed');
  t.is(await check({}, purged, { record: emptyRecord(ballotAt(9)) }), 'needed');
  t.is(await check({}, purged, { ...purged, isLearner: true }), 'unknown');
});

test('a node whose disk has no space left does not wait for its own record', async (t) => {
  t.is(await check({ isDown: true }, same!, same!), 'redundant');
});

test('the result is unknown only if the silent replicas could change it', async (t) => {
  t.is(await check({}, same!, { isDown: true }), 'unknown');
  t.is(await check({}, older!, { isDown: true }), 'needed');
});
