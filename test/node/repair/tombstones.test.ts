/** Checks that delayed writes cannot resurrect a key after its tombstone is purged (docs/protocol.md rule 17). */
import test, { type ExecutionContext } from 'ava';
import { compareBallots, type Ballot } from '../../../src/core/register/ballot.js';
import type { AcceptMessage } from '../../../src/core/register/peer-message.js';
import type { RepairRequest } from '../../../src/core/repair/repair-message.js';
import type { State } from '../../../src/core/register/state.js';
import { TOMBSTONE_GC_PERIOD_MS } from '../../../src/core/defaults.js';
import { decodeMetadata } from '../../../src/node/replica/persistent-metadata.js';
import { ballotAt } from '../../core/register/operations.js';
import { TestCluster } from '../test-cluster.js';

const NODES = ['n1', 'n2', 'n3'];
const GRACE_MS = 60_000;

interface Forgotten {
  readonly cluster: TestCluster;
  readonly key: string;
  /** The original write, as the replicas accepted it before the delete. */
  readonly ballot: Ballot;
  readonly state: State;
}

function recordAt(cluster: TestCluster, node: string, key: string) {
  return cluster.of(node).store.records.get(key);
}

/** Tries to purge the tombstone of a key and returns whether that succeeded. */
function collected(cluster: TestCluster, key: string, node = 'n1'): boolean {
  let answer: boolean | undefined;
  cluster.of(node).node.collect(key, (done) => {
    answer = done;
  });
  for (let ms = 0; ms < 10_000 && answer === undefined; ms += 50) cluster.timeline.advance(50);
  return answer === true;
}

/** Writes and deletes a key, then purges its tombstone on all replicas. */
function forgotten(t: ExecutionContext): Forgotten {
  const cluster = new TestCluster({ tombstoneGraceMs: GRACE_MS });
  const key = cluster.key('n1');
  cluster.written('n1', key, 'deleted', 'ALL');
  cluster.timeline.advance(100);
  const { accepted: ballot, state } = recordAt(cluster, 'n2', key)!;
  cluster.mutated(cluster.delete('n1', key, { level: 'ALL' }));
  t.false(collected(cluster, key), 'too young');
  cluster.timeline.advance(GRACE_MS + 1_000);
  if (recordAt(cluster, 'n1', key) !== undefined) t.true(collected(cluster, key));
  cluster.timeline.advance(1_000);
  for (const node of NODES) t.is(recordAt(cluster, node, key), undefined, node);
  return { cluster, key, ballot, state: state! };
}

function staysDeleted(t: ExecutionContext, { cluster, key }: Forgotten): void {
  cluster.timeline.advance(30_000);
  for (const node of NODES) {
    t.is(recordAt(cluster, node, key)?.state?.value ?? null, null, `at ${node}`);
    t.is(cluster.value(cluster.get(node, key)).value, null, `through ${node}`);
  }
}

function sendAccept({ cluster }: Forgotten, from: string, to: string, message: AcceptMessage): void {
  const { epochs } = cluster.of(from).node;
  cluster.network.send(from, to, { kind: 'accept', id: 1_000_000, bulk: false, epochs, messages: [message] });
  cluster.timeline.settle();
}

function sendRepair({ cluster }: Forgotten, from: string, to: string, message: RepairRequest): void {
  const { epochs } = cluster.of(from).node;
  cluster.network.send(from, to, { kind: 'repair', id: 1_000_001, bulk: false, epochs, messages: [message] });
  cluster.timeline.settle();
}

test('every replica rejects a delayed write to a key whose tombstone was purged', (t) => {
  const all = forgotten(t);
  const { key, ballot, state } = all;
  for (const [from, to] of [
    ['n1', 'n2'],
    ['n2', 'n3'],
    ['n3', 'n1'],
  ] as const) {
    sendAccept(all, from, to, { kind: 'accept', key, ballot, state });
  }
  staysDeleted(t, all);
});

test('an old hinted write cannot resurrect a purged key, directly or through consensus', (t) => {
  const all = forgotten(t);
  const { key, ballot, state } = all;
  sendRepair(all, 'n1', 'n2', { kind: 'hint', target: 'n3', key, ballot, state });
  sendRepair(all, 'n2', 'n3', { kind: 'settle', key, ballot, state });
  staysDeleted(t, all);
});

test('a long-absent replica blocks the tombstone purge and does not resurrect the key on its return', (t) => {
  const cluster = new TestCluster({ tombstoneGraceMs: GRACE_MS });
  const key = cluster.key('n1');
  cluster.written('n1', key, 'deleted', 'ALL');
  cluster.timeline.advance(100);
  cluster.network.isolate('n3');
  cluster.timeline.advance(3_000);
  cluster.mutated(cluster.delete('n1', key, { level: 'QUORUM' }));
  cluster.timeline.advance(2 * GRACE_MS);
  t.false(collected(cluster, key), 'n3 still holds the value');
  t.not(recordAt(cluster, 'n1', key), undefined);
  cluster.network.reconnect('n3');
  const { accepted: ballot, state } = recordAt(cluster, 'n3', key)!;
  for (let ms = 0; ms < 60_000 && recordAt(cluster, 'n3', key)?.state?.value !== null; ms += 100)
    cluster.timeline.advance(100);
  cluster.timeline.advance(GRACE_MS + 60_000);
  if (recordAt(cluster, 'n1', key) !== undefined) t.true(collected(cluster, key));
  const all = { cluster, key, ballot, state: state! };
  sendAccept(all, 'n3', 'n1', { kind: 'accept', key, ballot, state: state! });
  staysDeleted(t, all);
});

test('a purged key can be created again exactly once', (t) => {
  const { cluster, key } = forgotten(t);
  const created = cluster.mutated(cluster.put('n2', key, 'new', { expect: 'absent', level: 'ALL' }));
  t.is(created.existed, false);
  t.is(cluster.error(cluster.put('n1', key, 'newer', { expect: 'absent' })).code, 'CONDITION_FAILED');
  t.is(Buffer.from(cluster.value(cluster.get('n3', key)).value!).toString(), 'new');
});

test('old records with only a promise are purged at any set of replicas, and the promise still holds', (t) => {
  const cluster = new TestCluster({ tombstoneGraceMs: TOMBSTONE_GC_PERIOD_MS / 2 });
  const promise = (key: string, nodes: readonly string[]): Ballot => {
    const ballot = ballotAt(cluster.opTime());
    for (const to of nodes) {
      const [from, { epochs }] = [to === 'n1' ? 'n2' : 'n1', cluster.of(to).node];
      const messages = [{ kind: 'prepare', key, ballot }] as const;
      cluster.network.send(from, to, { kind: 'prepare', id: 1_000_000, bulk: false, epochs, messages });
    }
    cluster.timeline.advance(100);
    return ballot;
  };
  const sets = [1, 2, 3, 4, 5, 6, 7].map((mask) => NODES.filter((_, at) => mask & (1 << at)));
  const old = sets
    .map((nodes) => ({ nodes, key: cluster.key('n1') }))
    .map((one) => ({ ...one, ballot: promise(one.key, one.nodes) }));
  const [live, young] = [cluster.key(), cluster.key()];
  cluster.written('n1', live, 'kept', 'ALL');
  promise(live, NODES);
  const holders = (key: string): string[] => NODES.filter((node) => recordAt(cluster, node, key) !== undefined);
  t.deepEqual(
    old.map(({ key }) => holders(key)),
    sets,
  );
  cluster.timeline.advance(TOMBSTONE_GC_PERIOD_MS * 0.75);
  promise(young, NODES);
  cluster.timeline.advance(TOMBSTONE_GC_PERIOD_MS * 0.5);
  t.deepEqual(
    old.flatMap(({ key }) => holders(key)),
    [],
  );
  t.deepEqual([holders(live), holders(young)], [NODES, NODES]);
  for (const { nodes, ballot } of old)
    for (const node of nodes) {
      const { floor } = decodeMetadata(cluster.of(node).store.storedMetadata.list('meta', '', '', 100), 'PC/EC');
      t.true(compareBallots(floor, ballot) >= 0);
    }
});

test('old tombstones are purged automatically and counted', (t) => {
  const cluster = new TestCluster({ tombstoneGraceMs: GRACE_MS });
  const keys = Array.from({ length: 100 }, () => cluster.key());
  for (const key of keys) cluster.written('n1', key, 'v', 'ALL');
  cluster.timeline.advance(100);
  for (const key of keys) cluster.mutated(cluster.delete('n2', key, { level: 'ALL' }));
  const left = (): number =>
    NODES.reduce((sum, node) => sum + keys.filter((key) => recordAt(cluster, node, key)).length, 0);
  for (let ms = 0; ms < 10 * GRACE_MS && left() > 0; ms += 1_000) cluster.timeline.advance(1_000);
  t.is(left(), 0);
  t.is(
    NODES.reduce((sum, node) => sum + cluster.of(node).node.stats().repair.tombstonesCollected, 0),
    keys.length,
  );
});
