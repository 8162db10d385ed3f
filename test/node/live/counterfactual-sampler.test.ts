import test from 'ava';
import type { LevelSample, LiveSample } from '../../../src/core/live/live-sample.js';
import type { Level } from '../../../src/core/level.js';
import { TestCluster } from '../test-cluster.js';
import { isAccept } from '../fake-network.js';

/** Returns the node's next per-second statistics sample. */
function next(cluster: TestCluster, id: string): LiveSample {
  const samples: LiveSample[] = [];
  const onSample = (sample: LiveSample): unknown => samples.push(sample);
  const end = cluster.of(id).node.live.watch({ isDrained: () => true, onSample, onEnd: () => undefined })!;
  cluster.timeline.advance(1_000);
  end();
  return samples.at(-1)!;
}

const at = <S extends { readonly level: Level }>(entries: readonly S[], level: Level): S =>
  entries.find((entry) => entry.level === level)!;

const traffic = ({ levels }: LiveSample, level: Level): LevelSample => at(levels, level);

/** Makes writes, 100 ms apart, that n1 acknowledges but no other replica receives. */
function writesOnlyHere(cluster: TestCluster, key: string, count: number): void {
  cluster.written('n1', key, 'known everywhere', 'ALL');
  cluster.network.passes = ({ from, frame }) => from !== 'n1' || !isAccept(frame);
  for (let index = 0; index < count; index += 1) {
    cluster.timeline.advance(100);
    cluster.mutated(cluster.put('n1', key, `value ${index}`, { level: 'ONE', form: 'lww' }));
  }
}

test('sampling reports how many versions and how long a replica is behind', (t) => {
  const cluster = new TestCluster({ policy: 'PA/EL', counterfactualShare: 1 });
  const key = cluster.key('n1');
  writesOnlyHere(cluster, key, 3);
  cluster.timeline.advance(50);
  cluster.value(cluster.get('n1', key, { level: 'ONE' }));
  const { counterfactual } = next(cluster, 'n1');
  t.is(counterfactual.reads, 1);
  const replicas = counterfactual.replicas.map(({ node, reads }) => [node, reads.stale, reads.staleShare]);
  t.deepEqual(replicas, [
    ['n1', 0, 0],
    ['n2', 1, 1],
    ['n3', 1, 1],
  ]);
  const { versionsBehind, msBehind } = counterfactual.replicas[1]!.reads;
  t.deepEqual(versionsBehind, { mean: 3, max: 3 });
  t.true(msBehind.max! >= 250 && msBehind.max! < 300, `${msBehind.max}`);
  for (const level of ['ONE', 'QUORUM', 'ALL'] as const)
    t.like(at(counterfactual.levels, level).reads, { asked: 1, answered: 1, stale: 0 }, level);
  t.is(at(counterfactual.levels, 'QUORUM').reads.repairs, 1);
});

test('a stale read is counted along with the results that other levels would have returned', (t) => {
  const cluster = new TestCluster({ policy: 'PA/EL', counterfactualShare: 1 });
  const key = cluster.key('n1');
  writesOnlyHere(cluster, key, 2);
  cluster.value(cluster.get('n2', key, { level: 'ONE' }));
  const sample = next(cluster, 'n2');
  t.like(traffic(sample, 'ONE').reads, { count: 1, checked: 1, stale: 1 });
  t.like(at(sample.counterfactual.levels, 'ONE').reads, { stale: 1, versionsBehind: { max: 2 } });
  t.like(at(sample.counterfactual.levels, 'ALL').reads, { stale: 0, repairs: 1 });
});

test('identical replicas count as fresh, and a quorum read after a write is never stale', (t) => {
  const cluster = new TestCluster({ counterfactualShare: 1 });
  const key = cluster.key('n1');
  for (let index = 0; index < 5; index += 1) {
    cluster.written('n1', key, `value ${index}`);
    cluster.value(cluster.get('n2', key));
  }
  const { levels, counterfactual } = next(cluster, 'n2');
  t.like(at(levels, 'QUORUM').reads, { count: 5, checked: 5, stale: 0 });
  t.like(at(counterfactual.levels, 'QUORUM').reads, { asked: 5, answered: 5, stale: 0 });
});

test('sampled reads and writes report which consistency levels could not have been met', (t) => {
  const cluster = new TestCluster({ policy: 'PA/EL', counterfactualShare: 1 });
  const key = cluster.key('n1');
  writesOnlyHere(cluster, key, 1);
  cluster.network.passes = () => true;
  cluster.network.isolate('n3');
  cluster.value(cluster.get('n1', key, { level: 'ONE' }));
  cluster.timeline.advance(2_000);
  const { counterfactual } = next(cluster, 'n1');
  t.like(at(counterfactual.levels, 'QUORUM').reads, { asked: 1, answered: 1 });
  t.like(at(counterfactual.levels, 'ALL').reads, { asked: 1, answered: 0 });
  // The first write reached all replicas; the second reached only this node.
  t.like(at(counterfactual.levels, 'ONE').writes, { asked: 2, answered: 2 });
  t.like(at(counterfactual.levels, 'QUORUM').writes, { asked: 2, answered: 1 });
  t.like(at(counterfactual.levels, 'ALL').writes, { asked: 2, answered: 1 });
});

test('sampling a request for staleness statistics does not delay its reply', (t) => {
  const cluster = new TestCluster({ policy: 'PA/EL', counterfactualShare: 1 });
  const key = cluster.key('n1');
  cluster.written('n1', key, 'v', 'ALL');
  cluster.network.passes = () => false;
  const answer = cluster.get('n2', key, { level: 'ONE' });
  cluster.timeline.turn();
  t.is(answer.replies.length, 1);
  cluster.timeline.advance(3_000);
  const { counterfactual } = next(cluster, 'n2');
  t.like(at(counterfactual.levels, 'ONE').reads, { asked: 1, answered: 1 });
  t.like(at(counterfactual.levels, 'QUORUM').reads, { asked: 1, answered: 0 });
});

test('no sampling requests are sent if sampling is disabled', (t) => {
  const cluster = new TestCluster({ policy: 'PA/EL' });
  const key = cluster.key('n1');
  cluster.written('n1', key, 'v', 'ALL');
  cluster.network.log.length = 0;
  cluster.value(cluster.get('n2', key, { level: 'ONE' }));
  cluster.timeline.settle();
  t.deepEqual(cluster.network.traffic, []);
  t.like(next(cluster, 'n2').counterfactual, { share: 0, reads: 0, writes: 0 });
});

test('predicted staleness is reported with the staleness measured on the same reads', (t) => {
  const cluster = new TestCluster({ policy: 'PA/EL', counterfactualShare: 1 });
  const key = cluster.key('n1');
  cluster.written('n1', key, 'v', 'ALL');
  cluster.value(cluster.get('n1', key, { level: 'ONE' }));
  cluster.timeline.advance(3_000);
  cluster.value(cluster.get('n1', key, { level: 'ONE' }));
  const { staleness } = next(cluster, 'n1');
  t.deepEqual(at(staleness, 'ONE'), { level: 'ONE', reads: 1, predicted: 0, measured: 0, calibrationError: 0 });
});

function distantNodes(): { cluster: TestCluster; key: string } {
  const cluster = new TestCluster({ counterfactualShare: 1 });
  const key = cluster.key('n1');
  cluster.written('n1', key, 'old', 'ALL');
  cluster.network.delayMs = () => 80;
  cluster.timeline.advance(30_000);
  return { cluster, key };
}

test('a sampled quorum read reports what a read at ONE would have missed when the read began', (t) => {
  const { cluster, key } = distantNodes();
  cluster.written('n1', key, 'new', 'ONE');
  cluster.timeline.advance(10);
  cluster.value(cluster.get('n3', key, { level: 'QUORUM' }));
  t.like(at(next(cluster, 'n3').counterfactual.levels, 'ONE').reads, { answered: 1, stale: 1 });
});

test('a stale read of a hot key is detected although many writes follow before the writer is queried', (t) => {
  const { cluster, key } = distantNodes();
  for (let index = 0; index < 100; index += 1) {
    cluster.written('n1', key, `value ${index}`, 'ONE');
    cluster.timeline.advance(4);
    if (index === 50) cluster.value(cluster.get('n3', key, { level: 'ONE' }));
  }
  t.like(at(next(cluster, 'n3').counterfactual.levels, 'ONE').reads, { answered: 1, stale: 1 });
});

test('writes that need consensus at every level are not sampled', (t) => {
  const cluster = new TestCluster({ counterfactualShare: 1 });
  const key = cluster.key('n1');
  const { version } = cluster.mutated(cluster.put('n1', key, 'created', { expect: 'absent' }));
  cluster.mutated(cluster.put('n1', key, 'replaced', { expect: version }));
  cluster.mutated(cluster.put('n1', key, 'once', { idempotencyKey: 'order-1' }));
  cluster.mutated(cluster.put('n2', key, 'forwarded', { idempotencyKey: 'order-2' }));
  for (const id of ['n1', 'n2', 'n3']) t.like(next(cluster, id).counterfactual, { reads: 0, writes: 0 }, id);
  cluster.written('n1', key, 'plain');
  t.is(next(cluster, 'n1').counterfactual.writes, 1);
});

test('a reserving read is counted, but not sampled', (t) => {
  const cluster = new TestCluster({ counterfactualShare: 1 });
  cluster.value(cluster.get('n1', cluster.key('n1'), { reservation: { client: 'a', action: 'acquire' } }));
  const sample = next(cluster, 'n1');
  t.is(traffic(sample, 'QUORUM').reads.count, 1);
  t.is(sample.counterfactual.reads, 0);
});
