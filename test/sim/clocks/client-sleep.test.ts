/** Whatever a client's clocks have done, its calls succeed and take effect as those of any other client. */
import test from 'ava';
import { ClientMachine } from '../cluster/client-machine.js';
import type { WatchedCluster } from '../watch/watched-cluster.js';
import { checkAll, clusterOf, SEEDS, trueTimeMs, writeAll } from './ordinary-calls.js';

async function sleep(cluster: WatchedCluster, machine: ClientMachine, ms: number, setsWallClock = true): Promise<void> {
  machine.sleep();
  await cluster.pass(ms);
  machine.wake(setsWallClock);
}

type Disturbance = (cluster: WatchedCluster, machine: ClientMachine, ms: number) => Promise<void>;

const DISTURBANCES: Readonly<Record<string, Disturbance>> = {
  sleeps: sleep,
  'is paused with its wall clock': async (cluster, machine, ms) => {
    await sleep(cluster, machine, ms, false);
    // Only a heartbeat can show such a pause.
    await cluster.pass(600);
  },
  drifts: async (cluster, machine, ms) => {
    machine.drift(cluster.random.pick([0.7, 0.99, 1.3]));
    await cluster.pass(ms);
    machine.drift(1);
  },
  'sets its wall clock': async (cluster, machine, ms) => {
    machine.wallOffsetMs += cluster.random.pick([-1, 1, 1_000]) * ms;
    await cluster.pass(0);
  },
};

for (const [name, disturb] of Object.entries(DISTURBANCES))
  test.serial(`the calls of a client that ${name} succeed, and win over earlier writes`, async (t) => {
    for (let seed = 1; seed <= SEEDS; seed += 1) {
      const cluster = clusterOf(seed);
      const machine = new ClientMachine(cluster.sim.scheduler);
      const [db, other] = [await cluster.connect(new Set(), {}, 'n1', machine), await cluster.connect()];
      let number = 0;
      for (const ms of [cluster.random.between(600, 3_000), 12_000, 40_000]) {
        await writeAll(cluster, db, (number += 1));
        const earlier = cluster.pass(ms - 550).then(() => writeAll(cluster, other, number + 1));
        await Promise.all([disturb(cluster, machine, ms), earlier]);
        await cluster.pass(name === 'sleeps' ? 0 : 500);
        const fromMs = trueTimeMs(cluster);
        await t.notThrowsAsync(writeAll(cluster, db, (number += 2)), `seed ${seed}, ${ms} ms`);
        await t.notThrowsAsync(checkAll(cluster, other, number, fromMs), `seed ${seed}, ${ms} ms`);
      }
    }
  });

test.serial('a lock has one holder if its holder sleeps, before or after acquiring it', async (t) => {
  for (let seed = 1; seed <= 2 * SEEDS; seed += 1) {
    const cluster = clusterOf(seed);
    const machine = new ClientMachine(cluster.sim.scheduler);
    const [db, other] = [await cluster.connect(new Set(), {}, 'n1', machine), await cluster.connect()];
    const tryLock = () => cluster.settle(other.lock('job', { waitMs: 0 }).catch(() => undefined));
    await sleep(cluster, machine, 12_000, seed % 2 === 0);
    const { signal } = await cluster.settle(db.lock('job', { ttlMs: 9_000, waitMs: 0 }));
    t.is(await tryLock(), undefined, `seed ${seed}`);

    await sleep(cluster, machine, cluster.random.between(600, 5_000), seed % 2 === 0);
    await cluster.pass(10_000);
    t.is(await tryLock(), undefined, `seed ${seed}`);
    t.false(signal.aborted, `seed ${seed}: a sleep within the TTL ends no lease`);

    machine.sleep();
    await cluster.pass(12_000);
    t.truthy(await tryLock());
    machine.wake(seed % 2 === 0);
    await cluster.pass(700);
    t.true(signal.aborted, `seed ${seed}: the holder learns of the loss within a heartbeat`);
  }
});

test.serial('a lease ends as its machine wakes too late, but not when only a wall clock is set', async (t) => {
  const cluster = clusterOf(1);
  const machine = new ClientMachine(cluster.sim.scheduler);
  const db = await cluster.connect(new Set(), {}, 'n1', machine);
  const lease = await cluster.settle(db.lock('job', { ttlMs: 9_000 }));
  const { signal } = lease;
  machine.wallOffsetMs += 3_600_000;
  await cluster.pass(5_000);
  for (const { clock } of cluster.sim.nodes) clock.set(3_600_000_000);
  await cluster.pass(5_000);
  t.false(signal.aborted);
  await sleep(cluster, machine, 12_000);
  t.true(lease.signal.aborted);
});
