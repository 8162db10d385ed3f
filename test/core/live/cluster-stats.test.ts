import test from 'ava';
import { buildClusterStats } from '../../../src/core/live/cluster-stats.js';
import { LatencyCounts } from '../../../src/core/live/latency-counts.js';
import type { LiveSample } from '../../../src/core/live/live-sample.js';
import { sampleOf } from '../../adapters/grpc/admin/fake-live.js';

function watched(...samples: readonly (LiveSample | undefined)[]) {
  return samples.map((sample, index) => ({ address: `host:${index + 1}`, node: `n${index + 1}`, sample }));
}

function latencies(...ms: readonly number[]) {
  const counts = new LatencyCounts();
  for (const one of ms) counts.record(one);
  return counts.latency();
}

/** Builds a one-second sample with the given reads at level ONE. */
function secondOf(
  node: string,
  ms: readonly number[],
  errors: Record<string, number>,
  fields: Partial<LiveSample> = {},
) {
  const sample = sampleOf(1, { node, ...fields });
  const [one, ...rest] = sample.levels;
  const reads = { ...one!.reads, count: ms.length, perSecond: ms.length, latency: latencies(...ms), errors };
  return { ...sample, levels: [{ ...one!, reads }, ...rest] };
}

test('counts and percentiles are merged across nodes', (t) => {
  const samples = [
    secondOf('n1', [1, 1, 1], { TIMEOUT: 1 }),
    secondOf('n2', [1, 1, 200], { TIMEOUT: 2, UNAVAILABLE: 1 }),
  ];
  const { reads } = buildClusterStats(watched(...samples)).levels[0]!;
  t.like(reads, { count: 6, perSecond: 6, checked: 2, stale: 2, errors: { TIMEOUT: 3, UNAVAILABLE: 1 } });
  t.deepEqual(reads.latency, latencies(1, 1, 1, 1, 1, 200));
});

test('a node without a sample is reported as silent and left out of the totals', (t) => {
  const live = buildClusterStats(watched(sampleOf(1), undefined));
  t.deepEqual(
    live.nodes.map(({ node, address, state, ready }) => ({ node, address, state, ready })),
    [
      { node: 'n1', address: 'host:1', state: 'up', ready: true },
      { node: 'n2', address: 'host:2', state: 'silent', ready: false },
    ],
  );
  t.deepEqual(live.levels, buildClusterStats(watched(sampleOf(1))).levels);
});

test('cluster statistics show the newest policy, and a policy change as complete only once every node has finished', (t) => {
  const at = (epoch: number, settled: boolean) =>
    sampleOf(1, {
      policy: { policy: epoch === 3 ? 'PC/EC' : 'PA/EL', epoch, settled, settlingProgress: 1, defaultLevel: 'QUORUM' },
    });
  t.like(buildClusterStats(watched(at(2, true), at(3, true))).policy, { policy: 'PC/EC', epoch: 3, settled: true });
  t.like(buildClusterStats(watched(at(3, true), at(3, false))).policy, { epoch: 3, settled: false });
});

test('the per-level results of sampled requests are merged across nodes', (t) => {
  const { counterfactual, staleness } = buildClusterStats(watched(sampleOf(1), sampleOf(1, { node: 'n2' })));
  t.like(counterfactual, { share: 0.01, reads: 2, writes: 2 });
  t.like(counterfactual.levels[0]!.reads, {
    asked: 2,
    answered: 2,
    stale: 2,
    staleShare: 1,
    versionsBehind: { mean: 2, max: 2 },
  });
  t.like(counterfactual.levels[2]!.reads, { asked: 2, answered: 0, staleShare: undefined });
  t.deepEqual(
    counterfactual.replicas.map(({ node, reads }) => [node, reads.asked]),
    [['n1', 2]],
  );
  t.deepEqual(staleness[0], { level: 'ONE', reads: 0 });
});

test('staleness estimates are weighted by read count', (t) => {
  const estimate = (reads: number, predicted: number) =>
    sampleOf(1, {
      counterfactual: buildClusterStats([]).counterfactual,
      links: [],
      staleness: [
        { level: 'ONE', reads, predicted, measured: predicted, calibrationError: 0.1 },
        { level: 'QUORUM', reads: 0 },
        { level: 'ALL', reads: 0 },
      ],
    });
  const { staleness } = buildClusterStats(watched(estimate(3, 0), estimate(1, 1)));
  t.like(staleness[0], { reads: 4, predicted: 0.25, measured: 0.25 });
  t.true(Math.abs(staleness[0]!.calibrationError! - 0.1) < 1e-12);
});

test('cluster statistics are empty if no node reports', (t) => {
  const live = buildClusterStats(watched(undefined));
  t.is(live.policy, undefined);
  t.is(live.levels.length, 3);
  t.is(live.levels[0]!.reads.count, 0);
});
