/** Runs real SDK clients with TTLs, locks and watches while one node's clock is hours off and steps. */
import test from 'ava';
import type { Client } from '../../../src/client/client.js';
import type { Lease } from '../../../src/client/lock/lease.js';
import { FulcrumError } from '../../../src/core/errors.js';
import { drawClockPlan } from '../plan/draw-plan.js';
import { withMixedLevels } from '../plan/mixed-levels.js';
import { runPlan } from '../run-plan.js';
import { NODES, WatchedCluster } from '../watch/watched-cluster.js';

const HOUR_MS = 3_600_000;
const LONG_TTL_MS = 600_000;
const SHORT_TTL_MS = 3_000;
/** How much earlier than its TTL a value may expire: twice the maximum skew. */
const EARLY_MS = 1_000;
const SEEDS = Number(process.env['CLOCK_SEEDS'] ?? 2);

/** Returns undefined if the cluster refuses the call, or its outcome is unknown. */
function attempt<T>(call: Promise<T>): Promise<T | undefined> {
  return call.catch((error: unknown) => {
    if (error instanceof FulcrumError) return undefined;
    throw error;
  });
}

function pinnedTo(cluster: WatchedCluster, node: string): Promise<Client> {
  return cluster.connect(new Set(NODES.filter((other) => other !== node)), { breaker: false }, node);
}

function restart(cluster: WatchedCluster, node: string, offsetMs: number): Promise<void> {
  const machine = cluster.sim.node(node);
  machine.crash();
  machine.clock.set(offsetMs * 1_000);
  machine.start();
  return cluster.pass(4_000);
}

test.serial('no value expires early in random runs with a minority of wrong clocks', (t) => {
  for (let seed = 11; seed <= 10 + 5 * SEEDS; seed += 1)
    t.is(
      runPlan(withMixedLevels(drawClockPlan(seed))).violation?.message,
      undefined,
      `npm run sim -- --clocks --seed ${seed} --replay`,
    );
});

for (let seed = 1; seed <= SEEDS; seed += 1)
  test.serial(`values, locks and watches keep their promises while a clock steps (seed ${seed})`, async (t) => {
    const cluster = new WatchedCluster(seed);
    const { random, sim } = cluster;
    const wrong = random.pick(NODES);
    const clients = [await cluster.connect(new Set(), { breaker: false })];
    for (const node of NODES) clients.push(await pinnedTo(cluster, node));
    const [watch, watched] = [clients[0]!.watch({ prefix: 'ttl/' }), new Map<string, boolean>()];
    await cluster.settle(watch.begun);
    const dueMs = new Map<string, number>();
    const watching = (async () => {
      for await (const { key, deleted } of watch) {
        if (deleted) t.true(sim.scheduler.nowMs >= dueMs.get(key)! - EARLY_MS, `${key} expired early`);
        watched.set(key, !deleted);
      }
    })();
    const acknowledged = new Map<string, boolean>();
    let [lease, token]: [Lease | undefined, number] = [undefined, 0];
    for (let round = 0; round < 8; round += 1) {
      const offsetMs = [-HOUR_MS, 5 * HOUR_MS, -30 * HOUR_MS, -5_000][(seed + round) % 4]!;
      if (random.chance(0.4)) sim.node(random.pick(NODES.filter((node) => node !== wrong))).crash();
      if (random.chance(0.5)) await restart(cluster, wrong, offsetMs);
      else sim.node(wrong).clock.set(offsetMs * 1_000);
      for (const [index, db] of random.shuffle(clients).entries()) {
        for (const ttlMs of [LONG_TTL_MS, SHORT_TTL_MS]) {
          const key = `ttl/${round}/${index}/${ttlMs}`;
          dueMs.set(key, sim.scheduler.nowMs + ttlMs);
          const options = { ttlMs, timeoutMs: 1_000, opId: random.chance(0.3) ? key : undefined };
          if (await cluster.settle(attempt(db.put(key, 1, options)))) acknowledged.set(key, ttlMs === LONG_TTL_MS);
        }
        const next = await cluster.settle(attempt(db.lock('job', { ttlMs: 60_000, waitMs: 0 })));
        if (next === undefined) continue;
        t.not(lease?.signal.aborted, false, 'the lock has two holders');
        t.true(next.token > token);
        [lease, token] = [next, next.token];
      }
      cluster.heal();
      await cluster.pass(4_000);
      if (lease !== undefined) await cluster.settle(lease.release());
      lease = undefined;
    }
    await cluster.pass(10_000);
    t.true(acknowledged.size > 20 && token > 0);
    for (const [key, lasts] of acknowledged) {
      t.is((await cluster.settle(clients[0]!.get(key))).found, lasts, key);
      t.is(watched.get(key) === true, lasts, `the watch on ${key}`);
    }
    await cluster.settle(Promise.all([watch.return(), watching]));
  });

test.serial('a node that cannot confirm its slow clock grants no lock that looks expired elsewhere', async (t) => {
  const cluster = new WatchedCluster(1);
  await cluster.pass(1_000);
  cluster.sim.node('n3').crash();
  await restart(cluster, 'n1', -HOUR_MS);
  const [slow, correct] = [await pinnedTo(cluster, 'n1'), await pinnedTo(cluster, 'n2')];
  const leases = [];
  for (const db of [slow, correct]) leases.push(await cluster.settle(attempt(db.lock('job', { waitMs: 0 }))));
  t.is(leases.filter((lease) => lease !== undefined).length, 1);
});

test.serial('a lease that is renewed through a starting node with a slow clock does not look expired', async (t) => {
  const cluster = new WatchedCluster(1);
  const lease = await cluster.settle((await pinnedTo(cluster, 'n1')).lock('job', { ttlMs: 30_000 }));
  const contender = await pinnedTo(cluster, 'n2');
  // The holder reconnects to n1 before n1 has read another clock.
  cluster.partitionAll();
  await restart(cluster, 'n1', -HOUR_MS);
  cluster.heal();
  await cluster.pass(8_000);
  t.is(await cluster.settle(attempt(contender.lock('job', { waitMs: 0 }))), undefined);
  t.false(lease.signal.aborted);
});

test.serial('a client that has learnt a slow time repeats its put with the correct one', async (t) => {
  const cluster = new WatchedCluster(1);
  for (const node of cluster.sim.nodes) node.crash();
  await restart(cluster, 'n1', -HOUR_MS);
  const db = await pinnedTo(cluster, 'n1');
  cluster.heal();
  await cluster.pass(4_000);
  await cluster.settle(db.put('key', 1, { ttlMs: LONG_TTL_MS }));
  t.true((await cluster.settle((await pinnedTo(cluster, 'n2')).get('key'))).found);
});

test.serial("a watch cursor ages by the cluster's time, whatever the clocks of its clients show", async (t) => {
  const cluster = new WatchedCluster(1);
  const cursorOf = async (clientOffsetMs: number): Promise<string> => {
    const watch = (await cluster.connect(new Set(), {}, 'n1', clientOffsetMs)).watch();
    await cluster.settle(watch.begun);
    await cluster.settle(watch.return());
    return watch.cursor;
  };
  const [ofSlow, ofFast] = [await cursorOf(-5 * HOUR_MS), await cursorOf(5 * HOUR_MS)];
  await cluster.settle((await cluster.connect()).watch({ cursor: ofSlow }).begun);
  for (const { clock } of cluster.sim.nodes) clock.set(4 * HOUR_MS * 1_000);
  await cluster.pass(2_000);
  const db = await cluster.connect();
  t.throws(() => db.watch({ cursor: ofFast }), { message: /more than three hours old/ });
});
