/** Many callers use one key of a healthy cluster, in virtual time. */
import test, { type ExecutionContext } from 'ava';
import { formatVersion } from '../../../src/core/register/version.js';
import { TestCluster, type Answer } from '../test-cluster.js';
import { putOperation } from '../../core/register/operations.js';

/** Sends 20 puts per millisecond through the owner and checks that all succeed. Calls `meanwhile` every 5 ms. */
function writeSteadily(
  t: ExecutionContext,
  cluster: TestCluster,
  key: string,
  meanwhile: (node: string) => void,
): void {
  const writes: Answer[] = [];
  for (let ms = 0; ms < 100; ms += 1) {
    for (let count = 0; count < 20; count += 1) writes.push(cluster.put('n1', key, `${ms}.${count}`));
    if (ms % 5 === 0) meanwhile(ms % 2 === 0 ? 'n2' : 'n3');
    cluster.timeline.advance(1);
  }
  t.is(new Set(writes.map((write) => formatVersion(cluster.mutated(write).version))).size, writes.length);
}

function competingRounds(cluster: TestCluster): number {
  return cluster.of('n2').node.stats().slowRounds + cluster.of('n3').node.stats().slowRounds;
}

for (const [nearMs, farMs] of [
  [1, 1],
  [1, 4],
  [3, 10],
] as const) {
  const ownedKey = (): [TestCluster, string] => {
    const cluster = new TestCluster({ forwardsWrites: false });
    const key = cluster.key('n1');
    cluster.written('n1', key, 'first', 'ALL');
    cluster.network.delayMs = ({ from, to }) => ([from, to].includes('n1') ? farMs : nearMs);
    return [cluster, key];
  };

  test(`reads through other nodes do not preempt the owner, with links of ${nearMs} and ${farMs} ms`, (t) => {
    const [cluster, key] = ownedKey();
    const reads: Answer[] = [];
    writeSteadily(t, cluster, key, (node) =>
      reads.push(cluster.get(node, key), cluster.get(node, key, { level: 'ALL' })),
    );
    for (const read of reads) t.is(cluster.value(read).receipt.guarantee, 'linearizable');
    t.is(competingRounds(cluster), 0);
  });

  test(`no write fails when other nodes preempt the owner, with links of ${nearMs} and ${farMs} ms`, (t) => {
    const [cluster, key] = ownedKey();
    const lateRetry = putOperation(cluster.opTime(), 'retried');
    cluster.mutated(cluster.mutate('n1', key, lateRetry));
    writeSteadily(t, cluster, key, (node) => cluster.mutate(node, key, lateRetry));
    t.true(competingRounds(cluster) > 0);
  });
}
