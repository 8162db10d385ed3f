/** A node's clock that is wrong, or was wrong, makes no call fail and no write apply twice. */
import test from 'ava';
import type { Client } from '../../../src/client/client.js';
import { NODES, type WatchedCluster } from '../watch/watched-cluster.js';
import { checkAll, clusterOf, SEEDS, trueTimeMs, TTL_MS, writeAll, WRITES } from './ordinary-calls.js';

const HOUR_MS = 3_600_000;

function setClocks({ sim }: WatchedCluster, offsetMs: number): void {
  for (const { clock } of sim.nodes) clock.set(offsetMs * 1_000);
}

/** Writes every key while a node hangs, so that the SDK sends its writes again a second later. */
async function writeInFailover(cluster: WatchedCluster, db: Client, number: number, node: string): Promise<void> {
  const fromMs = trueTimeMs(cluster);
  cluster.sim.node(node).pause();
  await writeAll(cluster, db, number);
  cluster.sim.node(node).resume();
  await checkAll(cluster, db, number, fromMs);
  await cluster.pass(6_000);
}

test.serial('a failover succeeds while a clock is off by 0.2 to 3 s, and after its correction', async (t) => {
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    const cluster = clusterOf(seed);
    const { random, sim } = cluster;
    const [db, { clock }] = [await cluster.connect(), sim.node(random.pick(NODES))];
    // Every other clock is slow by about the age of a retry.
    const errorMs = seed % 2 === 1 ? -random.between(1_100, 1_400) : random.pick([-1, 1]) * random.between(200, 3_000);
    await writeAll(cluster, db, 1);
    let number = 1;
    for (const offsetMs of [errorMs, 0]) {
      clock.set(offsetMs * 1_000);
      await cluster.pass(2_000);
      for (const node of NODES)
        await t.notThrowsAsync(writeInFailover(cluster, db, (number += 1), node), `seed ${seed}, ${offsetMs} ms`);
    }
  }
});

for (let seed = 1; seed <= SEEDS; seed += 1)
  test.serial(`keys stay writable after all clocks are set back, and writes apply once (seed ${seed})`, async (t) => {
    const cluster = clusterOf(seed);
    const { random, sim } = cluster;
    setClocks(cluster, random.pick([10_000, 120_000, HOUR_MS, 9 * HOUR_MS]));
    await cluster.pass(1_000);
    let [db, number] = [await cluster.connect(), 0];
    const next = async (): Promise<void> => {
      const fromMs = trueTimeMs(cluster);
      await writeAll(cluster, db, (number += 1));
      await checkAll(cluster, db, number, fromMs);
    };
    // Either the count or the age of a key's operations raises its floor.
    for (let count = seed % 3 === 2 ? 1 : 70; count > 0; count -= 1) await writeAll(cluster, db, (number += 1));
    await cluster.pass(seed % 3 === 2 ? 31_000 : 0);
    await writeAll(cluster, db, (number += 1));
    setClocks(cluster, 0);
    await cluster.pass(1_000);
    await t.notThrowsAsync(next());

    cluster.losesReply = ({ kind }) => kind === 'mutated' && random.chance(0.05);
    for (let round = 0; round < 5; round += 1) await t.notThrowsAsync(next(), 'with lost replies');
    cluster.losesReply = () => false;

    for (const node of sim.nodes) node.crash();
    cluster.heal();
    await cluster.pass(4_000);
    db = await cluster.connect();
    await t.notThrowsAsync(next(), 'after a restart');
    await t.notThrowsAsync(writeInFailover(cluster, db, (number += 1), random.pick(NODES)), 'in a failover');

    const clients = [db, await cluster.connect()];
    const burst = Array.from({ length: 100 }, (_, at) => WRITES['increment']!(clients[at % 2]!, 'increment', 0));
    await cluster.settle(Promise.all(burst));
    t.is((await cluster.settle(db.get('increment', { level: 'QUORUM' }))).value, number + 100);
    await cluster.settle(db.snapshot(['commit', 'commit/other']));
    await cluster.pass(TTL_MS);
    for (const kind of Object.keys(WRITES).filter((name) => name.startsWith('ttl')))
      t.false((await cluster.settle(db.get(kind, { level: 'QUORUM' }))).found, `"${kind}" has expired`);
  });

for (const seed of [2, 3])
  test.serial(`under PA, a node that restarts alone accepts writes with a TTL (seed ${seed})`, async (t) => {
    const cluster = clusterOf(seed);
    await cluster.pass(1_000);
    for (const node of cluster.sim.nodes) node.crash();
    cluster.sim.node('n1').start();
    await cluster.pass(5_000);
    const db = await cluster.connect();
    const { receipt } = await cluster.settle(db.put('key', 1, { ttlMs: TTL_MS, level: 'QUORUM' }));
    t.true(receipt.degraded);
    await cluster.settle(db.put('key', 2, { ttlMs: TTL_MS, level: 'ONE' }));
    cluster.heal();
    await cluster.pass(5_000);
    t.is((await cluster.settle(db.get('key', { level: 'ALL' }))).value, 2);
  });
