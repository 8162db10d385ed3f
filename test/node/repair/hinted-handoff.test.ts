import test from 'ava';
import { HINT_INDEX_BYTES_MAX } from '../../../src/core/defaults.js';
import { NO_BALLOT } from '../../../src/core/register/ballot.js';
import type { Sent } from '../fake-network.js';
import { TestCluster } from '../test-cluster.js';

const NODES = ['n1', 'n2', 'n3', 'n4', 'n5'];

function held(cluster: TestCluster, node: string, key: string): string | undefined {
  const value = cluster.of(node).store.records.get(key)?.state?.value;
  return value == null ? undefined : Buffer.from(value).toString();
}

function awaitThat(cluster: TestCluster, holds: () => boolean, withinMs = 30_000): boolean {
  for (let ms = 0; ms < withinMs && !holds(); ms += 50) cluster.timeline.advance(50);
  return holds();
}

function kept(cluster: TestCluster): number {
  const peers = NODES.flatMap((node) => cluster.of(node).node.stats().peers);
  return peers.reduce((sum, { hints }) => sum + hints, 0);
}

/** A five-node cluster in which a key's second and third replicas are unreachable. */
function partitioned(memoryScale = 1): { cluster: TestCluster; key: string; replicas: readonly string[] } {
  const cluster = new TestCluster({ nodes: NODES, policy: 'PA/EC', memoryScale });
  const key = cluster.key();
  const replicas = cluster.replicasOf(key);
  for (const replica of replicas.slice(1)) cluster.network.isolate(replica);
  cluster.timeline.advance(3_000);
  return { cluster, key, replicas };
}

test('a degraded write stores a hint for each unreachable replica, and the receipt counts them', (t) => {
  const { cluster, key, replicas } = partitioned();
  const { receipt } = cluster.mutated(cluster.put(replicas[0]!, key, 'v'));
  t.like(receipt, { degraded: true, hinted: 2, guarantee: 'eventual', acks: 1 });
  t.is(kept(cluster), 2);
});

test('writes succeed without hints once the index fills its share of the memory, and are repaired later', (t) => {
  const indexBytes = 32 * 1024;
  const { cluster, replicas } = partitioned(indexBytes / HINT_INDEX_BYTES_MAX);
  const keys = Array.from({ length: 60 }, () => cluster.key())
    .flatMap((key) => Array.from({ length: 20 }, (_, at) => `${key}/${at}`.padEnd(1_024)))
    .filter((key) => replicas.every((replica) => cluster.replicasOf(key).includes(replica)))
    .slice(0, 60);
  for (const key of keys) cluster.mutated(cluster.put(replicas[0]!, key, 'v'));
  for (const node of NODES) {
    const hints = cluster.of(node).store.storedMetadata.list('hint', '', '', Infinity).length;
    t.true(hints <= indexBytes / 2_048, `${hints} hints at ${node}`);
  }
  t.true(kept(cluster) > 0);
  for (const replica of replicas.slice(1)) cluster.network.reconnect(replica);
  t.true(
    awaitThat(cluster, () => keys.every((key) => replicas.every((replica) => held(cluster, replica, key) === 'v'))),
  );
});

test('a hint is delivered and deleted once its replica is reachable', (t) => {
  const { cluster, key, replicas } = partitioned();
  cluster.mutated(cluster.put(replicas[0]!, key, 'v'));
  // The coordinator is down, so only the hints hold the write.
  for (const replica of replicas.slice(1)) cluster.network.reconnect(replica);
  cluster.network.isolate(replicas[0]!);
  t.true(awaitThat(cluster, () => replicas.slice(1).every((replica) => held(cluster, replica, key) === 'v')));
  t.true(awaitThat(cluster, () => kept(cluster) === 0));
  t.is(cluster.of('n1').store.storedMetadata.list('hint', '', '', 10).length, 0);
});

test('a hint that is not yet durable when its replica returns is delivered after the sync', (t) => {
  const { cluster, key, replicas } = partitioned();
  const fallbackStores = NODES.filter((node) => !replicas.includes(node)).map((node) => cluster.of(node).store);
  for (const store of fallbackStores) store.holdWrites = true;
  t.like(cluster.mutated(cluster.put(replicas[0]!, key, 'v')).receipt, { degraded: true, hinted: 0 });
  for (const replica of replicas.slice(1)) cluster.network.reconnect(replica);
  cluster.network.isolate(replicas[0]!);
  cluster.timeline.advance(1_000);
  t.deepEqual(
    [replicas.slice(1).map((replica) => held(cluster, replica, key)), kept(cluster)],
    [[undefined, undefined], 2],
  );
  for (const store of fallbackStores) {
    store.holdWrites = false;
    store.release();
  }
  t.true(awaitThat(cluster, () => replicas.slice(1).every((replica) => held(cluster, replica, key) === 'v')));
  t.true(awaitThat(cluster, () => kept(cluster) === 0));
});

test('a hint is kept after a read error and delivered later', (t) => {
  const { cluster, key, replicas } = partitioned();
  cluster.mutated(cluster.put(replicas[0]!, key, 'v'));
  const fallbackStores = NODES.filter((node) => !replicas.includes(node)).map((node) => cluster.of(node).store);
  for (const store of fallbackStores) store.metadataFailure = new Error('the disk does not answer');
  for (const replica of replicas.slice(1)) cluster.network.reconnect(replica);
  cluster.network.isolate(replicas[0]!);
  cluster.timeline.advance(1_000);
  t.is(kept(cluster), 2);
  for (const store of fallbackStores) store.metadataFailure = null;
  t.true(awaitThat(cluster, () => replicas.slice(1).every((replica) => held(cluster, replica, key) === 'v')));
});

test('a hint older than the record on the replica is dropped without effect', (t) => {
  const { cluster, key, replicas } = partitioned();
  cluster.mutated(cluster.put(replicas[0]!, key, 'older'));
  cluster.network.isolate(replicas[0]!);
  cluster.network.connect(replicas[1]!, replicas[2]!);
  cluster.timeline.advance(3_000);
  cluster.mutated(cluster.put(replicas[1]!, key, 'newer'));
  for (const replica of replicas.slice(1)) cluster.network.reconnect(replica);
  t.true(awaitThat(cluster, () => kept(cluster) === 0));
  t.deepEqual(
    replicas.slice(1).map((replica) => held(cluster, replica, key)),
    ['newer', 'newer'],
  );
});

test('a hinted write is applied by consensus if its replica has promised a higher ballot', (t) => {
  const { cluster, key, replicas } = partitioned();
  cluster.mutated(cluster.put(replicas[0]!, key, 'v'));
  const { accepted } = cluster.of(replicas[0]!).store.records.get(key)!;
  const promised = { ...accepted, time: accepted.time + 1_000 };
  const none = { time: 0, node: '', incarnation: '', sub: 0 };
  for (const replica of replicas.slice(1))
    cluster.of(replica).store.records.set(key, { promised, accepted: none, state: null, maxOpTime: 0 });
  for (const replica of replicas.slice(1)) cluster.network.reconnect(replica);
  cluster.network.isolate(replicas[0]!);
  t.true(awaitThat(cluster, () => replicas.slice(1).every((replica) => held(cluster, replica, key) === 'v')));
});

test('a write that exists only as hints has an unknown outcome', (t) => {
  const cluster = new TestCluster({ nodes: NODES, policy: 'PA/EC', trustsOwnClock: true });
  const key = cluster.key();
  const [coordinator, ...others] = cluster.replicasOf(key) as [string, ...string[]];
  const { store, clock } = cluster.of(coordinator);
  const far = { time: clock.physicalMicros() + 60_000_000, node: coordinator, incarnation: 'f'.repeat(16), sub: 0 };
  store.records.set(key, { promised: far, accepted: NO_BALLOT, state: null, maxOpTime: 0 });
  // The replicas are suspected but still receive the write, and reject it because their clocks are behind.
  for (const replica of others) cluster.of(replica).clock.skewMs = -10_000;
  const toOthers = ({ from, to }: Sent): boolean => others.includes(from) || others.includes(to);
  cluster.network.passes = (sent) => !toOthers(sent) || sent.frame.kind !== 'heartbeat';
  cluster.timeline.advance(2_000);
  const error = cluster.error(cluster.put(coordinator, key, 'v'));
  t.like(error, { code: 'OUTCOME_UNKNOWN', definite: false });

  for (const replica of others) cluster.of(replica).clock.skewMs = 0;
  cluster.network.passes = () => true;
  t.true(awaitThat(cluster, () => others.every((replica) => held(cluster, replica, key) === 'v')));
});

test('no hints are stored if every node is a replica', (t) => {
  const cluster = new TestCluster({ policy: 'PA/EC' });
  const key = cluster.key();
  cluster.network.isolate('n3');
  cluster.network.isolate('n2');
  cluster.timeline.advance(3_000);
  t.like(cluster.mutated(cluster.put('n1', key, 'v')).receipt, { degraded: true, hinted: 0 });
});
