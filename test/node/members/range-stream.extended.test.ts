/** Tests the bulk copy of a decommission, in which each remaining node gains about a quarter of the keys. */
import test from 'ava';
import { repairReplyCodec } from '../../../src/adapters/wire/message-codec.js';
import { sameBallot } from '../../../src/core/register/ballot.js';
import { emptyStreams } from '../fake-network.js';
import { TestCluster, type ClusterOptions } from '../test-cluster.js';

const STAYING = ['n1', 'n2', 'n3'];
const KEYS = 400;

function filled(valueBytes: number, options: ClusterOptions = {}): { cluster: TestCluster; keys: string[] } {
  const cluster = new TestCluster({ nodes: [...STAYING, 'n4'], ...options });
  const keys = Array.from({ length: KEYS }, () => cluster.key());
  for (const key of keys) cluster.written(cluster.replicasOf(key)[0]!, key, key.padEnd(valueBytes), 'ALL');
  cluster.timeline.advance(31_000);
  return { cluster, keys };
}

/** Removes n4 and returns the virtual time taken. */
function decommission(cluster: TestCluster, meanwhile?: () => void): number {
  const { node } = cluster.of('n1');
  node.changeMembers({ kind: 'remove', node: 'n4' }, () => undefined);
  let ms = 0;
  for (; node.layout.nodes.includes('n4'); ms += 100) {
    if (ms > 120_000) throw new Error('the decommission did not finish');
    meanwhile?.();
    cluster.timeline.advance(100);
  }
  return ms;
}

function divergent(cluster: TestCluster, keys: readonly string[]): string[] {
  return keys.filter((key) => {
    const records = STAYING.map((node) => cluster.of(node).store.records.get(key));
    return !records.every((record) => record !== undefined && sameBallot(record.accepted, records[0]!.accepted));
  });
}

function requests({ network }: TestCluster, kind: string): number {
  const messages = network.log.flatMap(({ frame }) => (frame.kind === 'repair' ? frame.messages : []));
  return messages.filter((message) => message.kind === kind).length;
}

function streamed({ network }: TestCluster): number {
  const replies = network.log.flatMap(({ frame }) => (frame.kind === 'repaired' ? frame.replies : []));
  return replies.flatMap((reply) => (reply.kind === 'records' ? reply.records : [])).length;
}

test('streaming stores the same records as the per-key copy', (t) => {
  const [streaming, perKey] = [filled(10), filled(10)];
  perKey.cluster.network.passes = ({ frame }) => emptyStreams(frame);
  const [fast, plain] = [streaming, perKey].map(({ cluster, keys }) => {
    decommission(cluster);
    t.deepEqual(divergent(cluster, keys), []);
    const records = STAYING.flatMap((node) => keys.map((key) => cluster.of(node).store.records.get(key)!));
    return records.map((record) => Buffer.from(repairReplyCodec.pack({ kind: 'record', ...record })).toString('hex'));
  });
  t.deepEqual(fast, plain);
  t.is(requests(streaming.cluster, 'record'), 0);
  t.true(requests(perKey.cluster, 'record') > 0);
});

test('a streamed state keeps its retained outcomes', (t) => {
  const { cluster, keys } = filled(10);
  const retainedOn = (node: string, key: string) => cluster.of(node).store.records.get(key)!.state!.retained;
  const before = keys.map((key) => retainedOn(cluster.replicasOf(key)[0]!, key));
  decommission(cluster);
  t.is(requests(cluster, 'record'), 0);
  t.false(before.includes(null));
  for (const node of STAYING)
    t.deepEqual(
      keys.map((key) => retainedOn(node, key)),
      before,
    );
});

test('records older than a purged tombstone are copied in bulk, without a consensus round per key', (t) => {
  const { cluster, keys } = filled(10, { tombstoneGraceMs: 1_000 });
  const deleted = cluster.key(...STAYING);
  cluster.written('n1', deleted, 'gone', 'ALL');
  cluster.mutated(cluster.delete('n1', deleted, { level: 'ALL' }));
  cluster.timeline.advance(5_000);
  cluster.of('n1').node.collect(deleted, () => undefined);
  cluster.timeline.advance(1_000);
  t.false(cluster.of('n1').store.records.has(deleted));
  decommission(cluster);
  t.deepEqual(divergent(cluster, keys), []);
  t.is(requests(cluster, 'record'), 0);
});

test('a streamed record cannot bypass the purged-tombstone ballot for a key on which the receiver votes', (t) => {
  const { cluster } = filled(10, { tombstoneGraceMs: 1_000 });
  const key = cluster.key(...STAYING);
  cluster.written('n1', key, 'gone', 'ALL');
  cluster.timeline.advance(5_000);
  const stale = { key, ...cluster.of('n1').store.records.get(key)! };
  t.truthy(stale.state);
  cluster.mutated(cluster.delete('n1', key, { level: 'ALL' }));
  cluster.timeline.advance(5_000);
  cluster.of('n1').node.collect(key, () => undefined);
  cluster.timeline.advance(1_000);
  // A source in another membership epoch can assign other keys to the requested replica sets.
  cluster.network.passes = ({ frame }) => {
    for (const reply of frame.kind === 'repaired' ? frame.replies : [])
      if (reply.kind === 'records') Object.assign(reply, { records: [...reply.records, stale] });
    return true;
  };
  decommission(cluster);
  t.true(streamed(cluster) > 0);
  t.deepEqual(
    STAYING.filter((node) => cluster.of(node).store.records.get(key)?.state?.hasValue === true),
    [],
  );
});

test('range streaming sizes its pages for a link of 125 KB/s', (t) => {
  const { cluster, keys } = filled(20_000);
  let longestMs = 0;
  cluster.network.delayMs = ({ frame }) => {
    const ms = frame.kind === 'repaired' ? repairReplyCodec.packAll(frame.replies).length / 125 : 0;
    longestMs = Math.max(longestMs, ms);
    return ms;
  };
  decommission(cluster);
  t.deepEqual(divergent(cluster, keys), []);
  t.true(longestMs > 500 && longestMs < 1_500, `${longestMs} ms`);
});

test('a stream resumes after a lost request without sending a record twice', (t) => {
  const { cluster, keys } = filled(1_000);
  let pages = 0;
  cluster.network.passes = ({ frame }) =>
    frame.kind !== 'repair' || frame.messages[0]?.kind !== 'stream' || (pages += 1) !== 16;
  decommission(cluster);
  t.true(pages > 16);
  t.deepEqual(divergent(cluster, keys), []);
  t.is(streamed(cluster), keys.filter((key) => cluster.replicasOf(key).includes('n4')).length);
});

test('range streaming keeps its rate limit, reports progress, and delivers writes to keys that it has already passed', (t) => {
  const { cluster, keys } = filled(5_000, { transferLimits: { bytesPerSecond: 50_000 } });
  const gained = Math.max(
    ...STAYING.map((node) => keys.filter((key) => !cluster.replicasOf(key).includes(node)).length),
  );
  const progress: number[] = [];
  const ms = decommission(cluster, () => {
    if (progress.push(cluster.of('n1').node.stats().members.moved) === 50)
      for (const key of keys.slice(0, 20)) cluster.put('n1', key, 'newer');
  });
  t.true(ms > gained * 90 && ms < gained * 130, `${ms} ms for ${gained} keys`);
  t.true(progress[50]! > 0.3 && progress[50]! < 0.7, `${progress[50]}`);
  t.deepEqual(divergent(cluster, keys), []);
});
