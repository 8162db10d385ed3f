import test from 'ava';
import { sampledStaleCell } from '../../src/console/figures/cells.js';
import { trafficTable } from '../../src/console/figures/level-table.js';
import { sidesOf } from '../../src/console/partition-sides.js';
import { estimateStaleShare, type Stratum } from '../../src/console/stale-share.js';
import { TrafficStats } from '../../src/console/traffic-stats.js';
import { buildClusterStats } from '../../src/core/live/cluster-stats.js';
import type { LiveSample } from '../../src/core/live/live-sample.js';
import type { Policy } from '../../src/core/policy.js';
import { makeOperation } from '../../src/core/register/operation.js';
import { transactionOf } from '../../src/core/register/transaction.js';
import { slotKey } from '../../src/core/transaction/slot.js';
import { TestCluster } from '../node/test-cluster.js';

const staleCell = (...strata: Partial<Stratum>[]) =>
  sampledStaleCell(
    estimateStaleShare(strata.map((one) => ({ served: 1_000, sampled: 100, stale: 0, unverified: 0, ...one }))),
  );

/** Returns a cluster, and a function that ends one second and returns the table. */
function watchedCluster(policy: Policy = 'PC/EC', sent = (sample: LiveSample): LiveSample => sample) {
  const cluster = new TestCluster({ policy, counterfactualShare: 1 });
  const traffic = new TrafficStats();
  const latest = new Map<string, LiveSample>();
  const onSample = (original: LiveSample): void => {
    const sample = sent(original);
    latest.set(sample.node, sample);
    traffic.add(sample);
  };
  for (const { node } of cluster.members.values())
    node.live.watch({ isDrained: () => true, onSample, onEnd: () => undefined });
  const nextTable = () => {
    cluster.timeline.advance(1_000);
    const live = buildClusterStats([...latest].map(([node, sample]) => ({ address: node, node, sample })));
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
    ['QUORUM', 'est. below 28 %'],
    ['ONE', 'below 28 %'],
  ] as const) {
    for (let count = 0; count < 10; count += 1) cluster.value(cluster.get('n1', 'key', { level }));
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

test('there is no estimate from fewer than ten samples', (t) => {
  const { cluster, nextTable } = watchedCluster();
  const call = (): void => {
    cluster.written('n1', 'key', 'value');
    cluster.value(cluster.get('n1', 'key'));
  };
  for (let count = 0; count < 9; count += 1) call();
  const [one, quorum] = nextTable().sides[0]!.levels;
  t.like(one, { readLatency: { text: '–' }, writeLatency: { text: '–' }, stale: { text: '–' } });
  t.like(quorum, { stale: { text: 'unknown', remark: 'only 9 reads sampled' } });
  call();
  const estimate = { isEstimate: true };
  t.like(nextTable().sides[0]!.levels[0], { readLatency: estimate, writeLatency: estimate, stale: estimate });
});

test('receipts that may diverge are not counted as linearizable', (t) => {
  const { cluster, nextTable } = watchedCluster('PA/EC');
  cluster.written('n2', 'key', 'value');
  t.is(nextTable().sides[0]!.levels[1]!.linearizable.text, '100 %');
  cluster.network.isolate('n1');
  nextTable();
  t.is(cluster.value(cluster.get('n2', 'key')).receipt.guarantee, 'linearizable');
  t.like(nextTable().sides[0]!.levels[1]!.linearizable, { text: '0 %', remark: '100 % may diverge' });
});

test('the majority side counts as linearizable under PC, until the other side switches to PA', (t) => {
  const { cluster, nextTable } = watchedCluster();
  cluster.network.isolate('n1');
  nextTable();
  cluster.written('n2', 'key', 'value');
  t.is(nextTable().sides[0]!.levels[1]!.linearizable.text, '100 %');
  cluster.of('n1').node.changePolicy('PA/EC', () => undefined);
  t.like(nextTable().sides[0]!.levels[1]!.linearizable, { text: '0 %', remark: '100 % may diverge' });
});

test('commits and snapshots have their own rows, and produce no estimates', (t) => {
  const { cluster, nextTable } = watchedCluster();
  const run = (action: 'commit' | 'snapshot'): void => {
    const write = action === 'commit' ? ({ value: new Uint8Array(1), encoding: 'bytes', ttlMs: 0 } as const) : null;
    const items = ['a', 'b'].map((key) => ({ key, expect: null, write }));
    const operation = makeOperation(cluster.of('n1').node.mint(slotKey(1)), 'consensus', transactionOf(action, items));
    t.not(cluster.reply(cluster.mutate('n1', slotKey(1), operation)).kind, 'error');
  };
  for (let count = 0; count < 12; count += 1) run('commit');
  run('snapshot');
  const table = nextTable();
  t.notRegex(JSON.stringify(table), /est\./);
  t.like(table.sides[0], {
    levels: [{}, { rate: '0 calls/s' }].map((row) => ({ writeLatency: { text: '–' }, ...row })),
    transactions: [
      { name: 'commits', rate: '12 calls/s', readLatency: { text: '–' }, linearizable: { text: '100 %' } },
      { name: 'snapshots', rate: '1 calls/s', writeLatency: { text: '–' }, success: { text: '100 %' } },
    ],
  });
  t.regex(table.headline, /100 % of commits, 100 % of snapshots/);
  t.regex(table.scope, /^at the nodes/);
});
