import test from 'ava';
import { counterfactualViewOf } from '../../src/console/level-stats.js';
import { buildClusterStats } from '../../src/core/live/cluster-stats.js';

test('the estimates per consistency level are empty before any read is sampled', (t) => {
  const { ONE, QUORUM, ALL } = counterfactualViewOf(buildClusterStats([]));
  for (const level of [ONE, QUORUM, ALL]) t.like(level, { asked: 0, p50: undefined, staleShare: undefined });
});

test('sampled reads yield an estimated latency, staleness and success rate for each consistency level', (t) => {
  const live = buildClusterStats([]);
  const reads = {
    asked: 20,
    answered: 16,
    stale: 4,
    staleShare: 0.25,
    versionsBehind: {},
    msBehind: {},
    latency: { p50Ms: 1, p99Ms: 9, belowMs: [], counts: [] },
    repairs: 0,
  };
  const levels = live.counterfactual.levels.map((one) => (one.level === 'QUORUM' ? { ...one, reads } : one));
  const staleness = live.staleness.map((one) =>
    one.level === 'QUORUM' ? { ...one, reads: 16, predicted: 0.2, calibrationError: 0.05 } : one,
  );
  const { QUORUM, ALL } = counterfactualViewOf({
    ...live,
    counterfactual: { ...live.counterfactual, levels },
    staleness,
  });
  t.deepEqual(QUORUM, {
    asked: 20,
    p50: 1,
    p99: 9,
    staleShare: 0.25,
    answeredShare: 0.8,
    predictedStaleShare: 0.2,
    calibrationError: 0.05,
  });
  t.is(ALL.asked, 0);
});
