import test from 'ava';
import { staleShareOf } from '../../src/console/page/chart-series.js';
import { TrafficStats } from '../../src/console/traffic-stats.js';
import type { ReadTraffic } from '../../src/core/live/live-sample.js';
import { sampleOf } from '../adapters/grpc/admin/fake-live.js';

/** Returns the statistics of reads at ALL after one second with these samples. */
function summaryOf(...samples: readonly (readonly [node: string, reads: Partial<ReadTraffic>])[]) {
  const stats = new TrafficStats();
  for (const [node, reads] of samples) {
    stats.add(
      sampleOf(1, { node, levels: sampleOf(1).levels.map((one) => ({ ...one, reads: { ...one.reads, ...reads } })) }),
    );
  }
  stats.closeSecond(1_000);
  return stats.summaryOf().ALL;
}

test('two samples of a node within one second add to the counts but not to the rate', (t) => {
  const reads = { count: 9, errors: { TIMEOUT: 1 } };
  t.like(summaryOf(['n1', reads], ['n1', reads], ['n2', reads]), { perSecond: 20, answered: 27, failed: 3 });
});

test('the stale share is unknown if any read could not be checked', (t) => {
  t.is(staleShareOf(summaryOf(['n1', { checked: 4, stale: 1 }])), 0.25);
  t.is(staleShareOf(summaryOf(['n1', { checked: 4, stale: 1 }], ['n2', { unverified: 1 }])), undefined);
});

test('guarantees are unknown if a node is too old to count them', (t) => {
  const counted = { count: 2, guarantees: { linearizable: 2 } };
  t.deepEqual(summaryOf(['n1', counted]).guarantees, { linearizable: 2 });
  t.deepEqual(summaryOf(['n1', counted], ['n2', { count: 5, unverified: undefined }]).guarantees, {});
});

test('the charts have a gap while no node reports, and old samples leave the summary', (t) => {
  const stats = new TrafficStats();
  stats.add(sampleOf(1));
  for (let second = 1; second <= 11; second += 1) stats.closeSecond(second * 1_000);
  t.deepEqual(
    stats.history.map(({ atMs }) => atMs),
    [1_000, 2_000],
  );
  t.is(stats.summaryOf().ONE.answered, 0);
});
