/** Tests distributed locks in simulated time. Node clocks are 400 ms apart in every test. */
import test, { type ExecutionContext } from 'ava';
import type { Client } from '../../../src/client/client.js';
import type { Lease } from '../../../src/client/lock/lease.js';
import { FulcrumError } from '../../../src/core/errors.js';
import { ClientHost, LockSimulation, NODES } from './lock-simulation.js';

const QUEUE = 'job#lock-queue';
const HELD = { code: 'TIMEOUT', message: /still held by another caller/ };
const SEEDS = Number(process.env['LOCK_SEEDS'] ?? 2);

function simulate(
  title: string,
  script: (t: ExecutionContext, world: LockSimulation, db: Client) => Promise<void>,
  seed = 1,
): void {
  test.serial(title, (t) => {
    const world = new LockSimulation(seed);
    return world.run(async () => script(t, world, await world.connect()));
  });
}

async function takeTurn(db: Client, waitMs?: number): Promise<number> {
  await using lease = await db.lock('job', { waitMs });
  return lease.token;
}

for (const waitMs of [0, 500])
  simulate(`waitMs ${waitMs} acquires the lock of a dead holder, but never of a live one`, async (t, world) => {
    const host = new ClientHost();
    const lease = await (await world.connect(host, 'n3')).lock('job', { ttlMs: 1_000 });
    const ahead = await world.connect(undefined, 'n1');
    for (let attempt = 0; attempt < 10; attempt += 1) {
      await t.throwsAsync(takeTurn(ahead, waitMs), HELD);
      await world.sleep(450);
    }
    host.dead = true;
    await world.sleep(2_500);
    t.true((await takeTurn(await world.connect(), waitMs)) > lease.token);
  });

for (const waitMs of [0, 5_000])
  simulate(
    `waitMs ${waitMs} acquires a lock that was stored without an expiry only after its TTL`,
    async (t, world, db) => {
      const { version } = await db.put('job', { holder: 'dead', token: 7, ttlMs: 8_000 });
      await db.put(QUEUE, { waiters: [], inferred: { version, expiresAtMs: 1 } });
      await t.throwsAsync(takeTurn(db, waitMs), HELD);
      await world.sleep(10_000);
      t.true((await takeTurn(await world.connect(), waitMs)) > 7);
    },
  );

simulate('a waiter stores the queue in the form that release 0.6.0 reads', async (t, world, db) => {
  const lease = await db.lock('job');
  const waiting = takeTurn(await world.connect());
  await world.sleep(500);
  t.like((await db.get(QUEUE)).value, { waiters: { length: 1 }, inferred: null });
  await lease.release();
  await waiting;
});

simulate(
  "a clock jump does not make a lock look expired to a caller that can wait for the lock's full TTL",
  async (t, world, db) => {
    const lease = await db.lock('job');
    for (const { clock } of world.cluster.machines) clock.set(60_000_000);
    await t.throwsAsync(takeTurn(await world.connect(), 15_000), HELD);
    t.false(lease.signal.aborted);
  },
);

simulate(
  "fencing tokens increase after the lock's key is deleted or restored, even on a node with a slower clock",
  async (t, world, db) => {
    const [ahead, behind] = [await world.connect(undefined, 'n1'), await world.connect(undefined, 'n3')];
    const first = await takeTurn(ahead);
    const backup = await db.get('job');
    await db.delete('job');
    t.true((await takeTurn(behind, 0)) > first);
    const last = await takeTurn(ahead);
    await db.put('job', backup.value);
    await world.sleep(1_000);
    t.true((await takeTurn(behind)) > last);
  },
);

simulate(
  'waiters get the lock in arrival order, skipping dead waiters, even if the holder keeps requesting it again',
  async (t, world, db) => {
    const lease = await db.lock('job');
    const order: number[] = [];
    const hosts = Array.from({ length: 6 }, () => new ClientHost());
    for (const [index, host] of hosts.entries()) {
      void takeTurn(await world.connect(host, NODES[index % 3])).then(() => order.push(index));
      await world.sleep(100);
    }
    await world.sleep(10_000);
    for (const index of [0, 1, 4]) hosts[index]!.dead = true;
    await lease.release();
    await takeTurn(db, 7_000);
    t.deepEqual(order, [2, 3, 5]);
    t.false((await db.get(QUEUE)).found);
  },
);

simulate('500 concurrent calls from one client acquire a lock in call order', async (t, _world, db) => {
  const tokens = await Promise.all(Array.from({ length: 500 }, () => takeTurn(db)));
  t.true(tokens.every((token, index) => token > (tokens[index - 1] ?? 0)));
});

simulate(
  'closing a client rejects its waiting lock calls, aborts its leases and frees their locks',
  async (t, world, db) => {
    const [holder, waiter] = [await world.connect(), await world.connect()];
    const lease = await holder.lock('job', { ttlMs: 600_000 });
    const closed = { code: 'UNAVAILABLE', message: /client is closed/ };
    const waiting = [t.throwsAsync(waiter.lock('job'), closed), t.throwsAsync(waiter.lock('job'), closed)];
    await world.sleep(500);
    await Promise.all([waiter.close(), holder.close(), ...waiting]);
    t.regex(String(lease.signal.reason), /client was closed/);
    await t.throwsAsync(holder.lock('job'), closed);
    t.true((await takeTurn(db, 0)) > lease.token);
  },
);

simulate('closing a client at any point while it acquires a lock leaves the lock free', async (t, world, db) => {
  for (let delayMs = 0; delayMs < 12; delayMs += 0.5) {
    const client = await world.connect();
    await Promise.allSettled([client.lock('job'), world.sleep(delayMs).then(() => client.close())]);
    await t.notThrowsAsync(takeTurn(db, 0));
  }
});

simulate(
  'releasing a lock reports a cluster outage, and an outage is not mistaken for another lock holder',
  async (t, world, db) => {
    const lease = await db.lock('job');
    for (const node of world.cluster.machines) node.crash();
    await lease.release();
    t.true(lease.releaseError instanceof FulcrumError);
    const error = await t.throwsAsync(takeTurn(db, 0), { code: 'TIMEOUT', message: /last request failed/ });
    t.true(error.cause instanceof FulcrumError);
  },
);

simulate(
  "a key of maximum length can be locked, and user data under the key of a lock's wait queue is not overwritten",
  async (t, _world, db) => {
    await db.lock('k'.repeat(1_024));
    await t.throwsAsync(db.lock('k'.repeat(1_024), { waitMs: 500 }), HELD);
    await db.put(QUEUE, 'mine');
    await t.throwsAsync(db.lock('job'), { code: 'INVALID_ARGUMENT' });
    t.is((await db.get(QUEUE)).value, 'mine');
  },
);

/** Returns faults that each last for minutes and then heal. */
function outages(world: LockSimulation, holder: () => ClientHost): (() => Promise<void>)[] {
  const { cluster, random } = world;
  const minutes = (): number => random.between(120_000, 180_000);
  return [
    async () => {
      const down = random.shuffle(cluster.machines).slice(random.below(2));
      for (const node of down) node.crash();
      await world.sleep(minutes());
      for (const node of down) node.start();
    },
    async () => {
      for (const from of NODES) for (const to of NODES) cluster.network.cut(`${from}>${to}`, random.chance(0.5));
      await world.sleep(minutes());
      cluster.network.healAll();
    },
    async () => {
      const host = holder();
      const { loss } = host;
      host.loss = 1;
      await world.sleep(minutes());
      host.loss = loss;
    },
    () => world.suspend(holder(), minutes()),
  ];
}

async function contendThroughOutages(t: ExecutionContext, world: LockSimulation): Promise<void> {
  const { random } = world;
  const hosts = Array.from({ length: 4 }, () => new ClientHost());
  const served = new Set<ClientHost>();
  const held = new Set<Lease>();
  let latest = { token: 0, host: hosts[0]! };
  let lost = 0;
  let isRunning = true;
  const work = async (host: ClientHost, index: number): Promise<void> => {
    const db = await world.connect(host, NODES[index]);
    Object.assign(host, { loss: 0.01 });
    for (;;) {
      await world.sleep(random.between(0, 4_000), host);
      if (!isRunning) return db.close();
      const lease = await db
        .lock('job', { ttlMs: 3_000, waitMs: random.pick([0, 0, 500, undefined]) })
        .catch((error: unknown) => void t.like(error, { code: 'TIMEOUT' }));
      if (lease === undefined) continue;
      t.true(
        [...held].every(({ signal }) => signal.aborted),
        `two clients hold the lock at ${world.nowMs} ms`,
      );
      t.true(lease.token > latest.token, `the fencing token did not increase at ${world.nowMs} ms`);
      latest = { token: lease.token, host };
      held.add(lease);
      served.add(host);
      await world.sleep(random.between(0, 6_000), host);
      if (lease.signal.aborted) lost += 1;
      held.delete(lease);
      await lease.release();
    }
  };
  const disturb = async (): Promise<void> => {
    for (const outage of random.shuffle(outages(world, () => latest.host))) {
      await world.sleep(10_000);
      while (held.size === 0) await world.sleep(100);
      for (const { clock } of world.cluster.machines) clock.set(random.between(-240_000, 240_000));
      await outage();
      // Every client must acquire the lock again.
      served.clear();
      while (served.size < hosts.length) await world.sleep(1_000);
    }
    isRunning = false;
  };
  await Promise.all([disturb(), ...hosts.map(work)]);
  t.true(lost > 0);
}

for (let seed = 1; seed <= SEEDS; seed += 1)
  simulate(
    `a lock never has two holders and its fencing tokens increase, despite long outages (seed ${seed})`,
    contendThroughOutages,
    seed,
  );
