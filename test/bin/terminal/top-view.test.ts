import test from 'ava';
import { topView } from '../../../src/bin/terminal/top-view.js';
import { trafficTable } from '../../../src/console/figures/level-table.js';
import { sidesOf } from '../../../src/console/partition-sides.js';
import { TrafficStats } from '../../../src/console/traffic-stats.js';
import { buildClusterStats } from '../../../src/core/live/cluster-stats.js';
import { RequestCounters } from '../../../src/core/live/request-counters.js';
import { sampledTimes, sampleOf } from '../../adapters/grpc/admin/fake-live.js';

const plain = (text: string): string => text;
const style = { bold: plain, dim: plain, good: plain, warning: plain, bad: plain };

function shown(...samples: readonly Parameters<typeof sampleOf>[1][]): string {
  const watched = samples.map((fields, index) => ({
    address: `127.0.0.1:${7401 + index}`,
    node: `n${index + 1}`,
    sample: fields === undefined ? undefined : sampleOf(1, { node: `n${index + 1}`, ...fields }),
  }));
  const live = buildClusterStats(watched);
  const traffic = new TrafficStats();
  for (const { sample } of watched) if (sample !== undefined) traffic.add(sample);
  traffic.closeSecond(0, sidesOf(live));
  return topView({ ...live, figures: trafficTable({ live, traffic }) }, style, true).join('\n');
}

test('top shows the policy, nodes, hints, traffic and level comparison', (t) => {
  const text = shown(sampledTimes(10));
  t.regex(text, /^test {2}policy PA\/EL \(epoch 2, settled\), default level ONE, conflicts 1 \(\+1\)/);
  t.regex(text, /n1 +127\.0\.0\.1:7401 +ready +1 s +3 +7 +n2 50\.0 % +5\n/);
  t.regex(text, /hints {2}n1 for n3: 7 \(700 B\)/);
  t.regex(text, /QUORUM +reads +0 .* UNAVAILABLE 1\n/);
  t.regex(text, /Comparison of consistency levels {2}1\.00 % of the requests of the last 30 s: 10 reads, 10 writes/);
  t.regex(text, /ONE +1\.\d\d ms \/ 1\.\d\d ms +0 % +10 of 10 +2\.0 +30 \(max 30\)/);
  t.regex(text, /ALL +- +100 % +- /);
  t.regex(text, /ONE at n1 +5\.\d\d ms/);
});

test('top shows peer connectivity as a table and marks unresponsive nodes', (t) => {
  const text = shown({}, undefined, undefined);
  t.regex(text, /n2 +127\.0\.0\.1:7402 +silent/);
  t.regex(text, /from +to n1 +to n2 +to n3\n/);
  t.regex(text, /n1 +alive 0\.50 ms +dead phi -/);
});

test('top shows the progress of a policy change', (t) => {
  const policy = { policy: 'PC/EC', epoch: 3, settled: false, settlingProgress: 0.25, defaultLevel: 'QUORUM' } as const;
  t.regex(shown({ policy }), /policy PC\/EC \(epoch 3, settling, 25\.0 % done here\)/);
});

test('top reports when sampling is off and when no node answers', (t) => {
  const { counterfactual } = sampleOf(1);
  t.regex(shown({ counterfactual: { ...counterfactual, share: 0 } }), /not sampled in this cluster/);
  t.regex(shown(undefined), /no node answers/);
});

test('top shows staleness as unknown if a replica did not reply to the sampled reads', (t) => {
  const levels = sampleOf(1).levels.map((one) => ({ ...one, reads: { ...one.reads, unverified: 3 } }));
  const text = shown({ levels, ...sampledTimes(10) });
  t.regex(text, /QUORUM +5\.\d\d ms \/ 5\.\d\d ms +0 % +unknown /);
  t.regex(text, /QUORUM +reads .* unknown +UNAVAILABLE/);
  t.regex(text, /a replica did not reply to 10 of 10 sampled reads/);
});

test('top shows each side of a partition separately', (t) => {
  t.regex(shown({}, {}, { links: [] }), /Side n1 n2\n.*2 failed: unavailable.*Side n3\n.*1 failed: unavailable/s);
});

test('top names the policy of each node if the nodes disagree', (t) => {
  const older = { policy: { ...sampleOf(1).policy, policy: 'PC/EC', epoch: 1 } } as const;
  t.regex(shown({}, older, older), /The nodes disagree on the policy: PA\/EL on n1; PC\/EC on n2, n3/);
  t.notRegex(shown({}, { policy: { ...sampleOf(1).policy, epoch: 7 } }, undefined), /disagree/);
});

test('top shows no comparison of levels from fewer than ten samples', (t) => {
  const text = shown(sampledTimes(9));
  t.regex(text, /\n +ONE( +-){9}\n/);
  t.regex(text, /ONE at n1( +-){5}/);
});

test('top says that it waits for traffic on an idle cluster, and how to get some', (t) => {
  const idle = new RequestCounters();
  const text = shown({ ...sampledTimes(0), levels: idle.second(1), transactions: idle.transactions(1) });
  t.regex(text, /^Waiting for traffic\..*\n.*npx fulcrum console/m);
  t.notRegex(text, /read latency/);
  t.notRegex(shown({}), /Waiting for traffic/);
  t.notRegex(shown(undefined), /Waiting for traffic/);
});

test('top shows every fact about a silent node as unknown', (t) => {
  const text = shown({}, undefined, { links: [] });
  t.regex(text, /n2 +127\.0\.0\.1:7402 +silent( +unknown){5}\n/);
  t.regex(text, /\n +n2 +unknown +unknown\n +n3 +no link +no link/);
  t.regex(text, /conflicts 2 \(\+2\), unknown on n2/);
});

test('top shows no figure for a cluster that does not answer', (t) => {
  const text = shown(undefined, undefined);
  t.regex(text, /QUORUM( +unknown){5}\n/);
  t.notRegex(text, /\s0\s|no traffic|not sampled/);
});

test('top names a slow node, with the cause that its peers report', (t) => {
  const text = shown({ slowNode: { node: 'n1', cause: 'network' } }, { slowNode: { node: 'n1', cause: 'disk' } });
  t.regex(text, /^n1 is slow \(disk\): its disk syncs slowly\. Check the disk/m);
  t.regex(text, /Calls at ALL wait for it/);
  t.regex(text, /n1 +127\.0\.0\.1:7401 +ready, slow /);
  t.regex(text, /n2 +127\.0\.0\.1:7402 +ready /);
  t.notRegex(shown({}, {}, undefined), /slow/);
});
