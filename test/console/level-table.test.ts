import test from 'ava';
import { sampledStaleCell } from '../../src/console/figures/cells.js';
import { trafficTable } from '../../src/console/figures/level-table.js';
import { sidesOf } from '../../src/console/partition-sides.js';
import { estimateStaleShare, type Stratum } from '../../src/console/stale-share.js';
import { TrafficStats } from '../../src/console/traffic-stats.js';
import { clusterLive } from '../../src/core/live/cluster-stats.js';
import type { LiveSample } from '../../src/core/live/live-sample.js';
import { TestCluster } from '../node/test-cluster.js';

const staleCell = (...strata: Partial<Stratum>[]) =>
  sampledStaleCell(
    estimateStaleShare(strata.map((one) => ({ served: 1_000, sampled: 100, stale: 0, unverified: 0, ...one }))),
  );

/** Returns a cluster, and a function that ends one second and returns the table. */
function watchedCluster() {
  const cluster = new TestCluster({ counterfactualShare: 1 });
  const traffic = new TrafficStats();
  const latest = new Map<string, LiveSample>();
  const onSample = (sample: LiveSample): void => {
    latest.set(sample.node, sample);
    traffic.add(sample);
  };
  for (const { node } of cluster.members.values())
    node.live.watch({ isDrained: () => true, onSample, onEnd: () => undefined });
  const nextTable = () => {
    cluster.timeline.advance(1_000);
    const live = clusterLive([...latest].map(([node, sample]) => ({ address: node, node, sample })));
    traffic.closeSecond(live.atMs, sidesOf(live));
    return trafficTable({ live, traffic });
  };
  return { cluster, nextTable };
}

test('a sampled stale share has a confidence interval, and is never 0 %', (t) => {
  t.like(staleCell({ sampled: 31 }), { text: 'below 12 %', remark: '0 of 31 sampled' });
  t.like(staleCell({ stale: 50 }), { text: '50.0 %', remark: '40–60 %, n = 100' });
  t.is(staleCell({ sampled: 0 }), undefined);
});

test('unverified reads raise or remove the upper bound of the stale share', (t) => {
  t.like(staleCell({ unverified: 5 }), { text: 'below 12 %' });
  t.like(staleCell({ stale: 50, unverified: 50 }), { text: 'above 40 %' });
  t.like(staleCell({ unverified: 100 }), { text: 'unknown' });
});

test('the stale share weights each node by the reads that it served', (t) => {
  t.like(staleCell({ served: 9_000, stale: 100 }, {}), { text: '90.0 %' });
});

test('a measurement replaces the estimate in both the cell and the headline', (t) => {
  const { cluster, nextTable } = watchedCluster();
  t.is(nextTable().scope, 'no traffic');
  for (const [level, text] of [
    ['QUORUM', 'est. below 80 %'],
    ['ONE', 'below 80 %'],
  ] as const) {
    cluster.value(cluster.get('n1', 'key', { level }));
    const { headline, sides } = nextTable();
    t.is(sides[0]!.levels[0]!.stale.text, text);
    t.true(headline.includes(`; ${text} are stale`), headline);
  }
});

test('each side of a partition shows its calls since the partition, without retries or estimates', (t) => {
  const { cluster, nextTable } = watchedCluster();
  cluster.value(cluster.get('n1', 'key'));
  nextTable();
  cluster.network.isolate('n1');
  for (const isRetry of [undefined, true, true] as const) cluster.error(cluster.get('n1', 'key', { isRetry }));
  cluster.value(cluster.get('n2', 'key'));
  const { headline, sides } = nextTable();
  t.regex(headline, /QUORUM: 100 % on side n2 n3, 0 % on side n1/);
  t.like(sides[1]!.levels[1], { rate: '1 calls/s', success: { remark: '1 failed: unavailable' } });
  t.notRegex(JSON.stringify(sides), /est\./);
});
