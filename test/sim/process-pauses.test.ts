/** The failure detector must not mistake a pause of its own process for the silence of its peers. */
import test from 'ava';
import { WatchedCluster } from './watch/watched-cluster.js';

const RESUME_GAP_MS = 200;

test('a node keeps its quorum after a pause of the whole machine, although its peers resume 200 ms later', async (t) => {
  const cluster = new WatchedCluster(1);
  const client = await cluster.connect();
  const { nodes } = cluster.sim;
  const failedRounds: number[] = [];
  for (let round = 0; round < 3; round += 1) {
    // Traffic shortens the heartbeat interval, and with it the silence that the detector tolerates.
    for (let n = 0; n < 300 + round; n += 1) await cluster.settle(client.put('key', n, { level: 'ALL' }));
    for (const node of nodes) node.pause();
    await cluster.pass(2_000);
    nodes[0]!.resume();
    await cluster.pass(RESUME_GAP_MS);
    if (!nodes[0]!.reachesAll) failedRounds.push(round);
    for (const node of nodes) node.resume();
    await cluster.pass(5_000, () => cluster.sim.allReachEachOther());
  }
  t.deepEqual(failedRounds, []);
});
