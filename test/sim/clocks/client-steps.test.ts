/** A step of a client's wall clock looks like a sleep. Neither may give a lock two holders or extend an expiry. */
import test, { type ExecutionContext } from 'ava';
import type { Client } from '../../../src/client/client.js';
import type { Lease } from '../../../src/client/lock/lease.js';
import { ClientMachine } from '../cluster/client-machine.js';
import { NODES, WatchedCluster } from '../watch/watched-cluster.js';
import { SEEDS, trueTimeMs } from './ordinary-calls.js';

const HOUR_MS = 3_600_000;
const TTL_MS = 2_000;

class Contender {
  readonly machine: ClientMachine;
  readonly unreachable = new Set<string>();
  db!: Client;
  lease: Lease | undefined;

  constructor(readonly cluster: WatchedCluster) {
    this.machine = new ClientMachine(cluster.sim.scheduler);
  }

  async connect(): Promise<this> {
    this.db = await this.cluster.connect(this.unreachable, { nearCache: { maxAgeMs: 60_000 } }, 'n1', this.machine);
    return this;
  }

  /** A sleeping process runs no code, so its signal counts again when it wakes. */
  get holds(): boolean {
    return !this.machine.paused && this.lease?.signal.aborted === false;
  }

  async lock(waitMs: number, ttlMs = TTL_MS): Promise<void> {
    this.lease = await this.db.lock('job', { ttlMs, waitMs }).catch(() => undefined);
  }

  async sleep(ms: number): Promise<void> {
    this.machine.sleep();
    await this.cluster.pass(ms);
    this.machine.wake(true);
  }

  disconnect(): void {
    for (const node of NODES) this.unreachable.add(node);
  }
}

async function contenders(seed: number): Promise<[WatchedCluster, Contender, Contender]> {
  const cluster = new WatchedCluster(seed);
  return [cluster, await new Contender(cluster).connect(), await new Contender(cluster).connect()];
}

/** Steps the wall clock either way, or sleeps for less or more than the allowed clock skew. */
async function disturb(one: Contender): Promise<void> {
  const { random } = one.cluster;
  const ms = random.pick([random.between(20, 500), random.between(500, 2 * TTL_MS)]);
  if (random.chance(0.5)) await one.sleep(ms);
  else one.machine.wallOffsetMs += random.pick([-1, 1]) * random.pick([ms, HOUR_MS]);
}

async function contend(t: ExecutionContext, seed: number): Promise<void> {
  const [cluster, holder, rival] = await contenders(seed);
  const { random } = cluster;
  const check = (): boolean => {
    if (holder.holds && rival.holds) t.fail(`seed ${seed}: two holders at ${cluster.sim.scheduler.nowMs} ms`);
    return false;
  };
  await cluster.settle(holder.lock(0));
  t.true(holder.holds);
  if (random.chance(0.5)) holder.disconnect();
  let trying: Promise<void> | undefined;
  for (let round = 0; round < 12; round += 1) {
    await disturb(random.pick([holder, holder, rival]));
    if (!rival.holds) trying ??= rival.lock(random.pick([0, 0, 2 * TTL_MS])).finally(() => (trying = undefined));
    await cluster.pass(random.between(20, 100), check);
  }
}

test.serial('a lock has one holder under any steps of wall clocks and any sleeps', async (t) => {
  for (let seed = 1; seed <= 8 * SEEDS; seed += 1) await contend(t, seed);
});

test.serial('a caller whose wall clock has stepped forward does not take a held lock', async (t) => {
  const [cluster, holder, rival] = await contenders(1);
  await cluster.settle(holder.lock(0));
  for (const stepMs of [2 * TTL_MS, HOUR_MS]) {
    rival.machine.wallOffsetMs += stepMs;
    await cluster.settle(rival.lock(0));
    t.deepEqual([holder.holds, rival.holds], [true, false]);
  }
});

test.serial('a caller takes an expired lock as soon as it wakes', async (t) => {
  const [cluster, holder, rival] = await contenders(1);
  await cluster.settle(holder.lock(0));
  holder.disconnect();
  await rival.sleep(2 * TTL_MS);
  await cluster.settle(rival.lock(0));
  t.true(rival.holds);
});

test.serial('sleeps within the allowed clock skew add up against a lease', async (t) => {
  const [cluster, holder] = await contenders(1);
  await cluster.settle(holder.lock(0));
  const holds = [400, 400, 400, 400, 400].map((sleptMs) => {
    holder.machine.wallOffsetMs += sleptMs;
    return holder.holds;
  });
  t.deepEqual([holds[0], holds.at(-1)], [true, false]);
});

test.serial('a holder that wakes too late without a network gets its abort event within a second', async (t) => {
  const [cluster, holder] = await contenders(1);
  await cluster.settle(holder.lock(0, 9_000));
  const { signal } = holder.lease!;
  holder.disconnect();
  holder.machine.wallOffsetMs -= HOUR_MS;
  await cluster.pass(300);
  await holder.sleep(10_000);
  await cluster.pass(1_000);
  t.true(signal.aborted);
});

test.serial('a step of the wall clock at any moment postpones neither a lease nor a queue entry', async (t) => {
  for (let delayMs = 0; delayMs < 48; delayMs += 8) {
    const [cluster, holder, rival] = await contenders(1);
    const expiries: number[] = [];
    const read = async (): Promise<void> => {
      const lock = await holder.db.get<{ expiresAtMs: number }>('job');
      const queue = await holder.db.get<{ waiters: { expiresAtMs: number }[] }>('job#lock-queue');
      expiries.push(lock.value!.expiresAtMs, queue.value!.waiters[0]!.expiresAtMs, holder.lease!.token / 1_000);
    };
    for (const one of [holder, rival]) {
      void one.lock(HOUR_MS);
      one.machine.setTimer(delayMs, () => (one.machine.wallOffsetMs += HOUR_MS));
      await cluster.pass(400);
    }
    await cluster.settle(read());
    t.true(Math.max(...expiries) < trueTimeMs(cluster) + 5_000, `step after ${delayMs} ms`);
  }
});

test.serial('the near cache returns no expired value after a step of the wall clock or a sleep', async (t) => {
  const [cluster, one] = await contenders(1);
  one.machine.wallOffsetMs += HOUR_MS;
  await cluster.settle(one.db.put('stepped', 1, { ttlMs: 1_000 }));
  await cluster.pass(2_000);
  t.is(one.db.nearCache!.fresh('stepped'), undefined);

  await cluster.settle(one.db.put('slept', 1, { ttlMs: 1_000 }));
  t.truthy(one.db.nearCache!.fresh('slept'));
  await cluster.pass(20);
  await one.sleep(2_000);
  t.is(one.db.nearCache!.fresh('slept'), undefined);
});

test.serial('a step of the wall clock does not move the time by which expiry times become TTLs', async (t) => {
  const [cluster, one] = await contenders(1);
  one.machine.wallOffsetMs += HOUR_MS;
  await cluster.pass(20);
  t.true(Math.abs(one.db.clusterTimeMs() - trueTimeMs(cluster)) < 100);
});

test.serial('a step of the wall clock does not extend the lifetime of a watch cursor', async (t) => {
  const [cluster, one, other] = await contenders(1);
  const watch = one.db.watch({ prefix: 'k' });
  await cluster.settle(watch.begun);
  one.machine.wallOffsetMs += HOUR_MS;
  void other.db.put('k', 1);
  const cursors: string[] = [];
  await cluster.pass(600, () => cursors.push(watch.cursor) === 0);
  for (const { clock } of cluster.sim.nodes) clock.set(3.5 * HOUR_MS * 1_000);
  await cluster.pass(2_000);
  for (const cursor of cursors) t.throws(() => other.db.watch({ prefix: 'k', cursor }), { message: /three hours/ });
});
