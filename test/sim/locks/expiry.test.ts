/** Tests the expiry of released locks. Days pass by a jump of all node clocks. */
import test, { type ExecutionContext } from 'ava';
import type { Client } from '../../../src/client/client.js';
import { FulcrumError } from '../../../src/core/errors.js';
import { ClientHost, LockSimulation } from './lock-simulation.js';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const GRACE_MS = 60_000;
const SEEDS = Number(process.env['LOCK_SEEDS'] ?? 2);

function simulate(
  title: string,
  script: (t: ExecutionContext, world: LockSimulation, db: Client) => Promise<void>,
  seed = 1,
): void {
  test.serial(title, (t) => {
    const world = new LockSimulation(seed, GRACE_MS);
    return world.run(async () => script(t, world, await world.connect()));
  });
}

async function shiftClocks(world: LockSimulation, byMs: number): Promise<void> {
  for (const { clock } of world.cluster.machines) clock.set(clock.offset + byMs * 1_000);
  await world.sleep(5_000);
}

async function takeTurn(db: Client): Promise<number> {
  const lease = await db.lock('job', { waitMs: 20_000 });
  await lease.release();
  if (lease.releaseError !== undefined) throw lease.releaseError;
  return lease.token;
}

async function dieHolding(world: LockSimulation): Promise<number> {
  const host = new ClientHost();
  const { token } = await (await world.connect(host)).lock('job', { ttlMs: 1_000 });
  host.dead = true;
  return token;
}

async function isStored(db: Client): Promise<boolean> {
  return (await db.get('job')).found;
}

for (const [how, use] of Object.entries<(world: LockSimulation, db: Client) => Promise<unknown>>({
  released: (_, db) => takeTurn(db),
  'released by several waiters': (world) => Promise.all([1, 2, 3].map(async () => takeTurn(await world.connect()))),
  'taken from a dead holder and released': (world, db) => dieHolding(world).then(() => takeTurn(db)),
  'freed by close()': async (world) => {
    await using holder = await world.connect();
    await holder.lock('job');
  },
}))
  simulate(`a lock that was ${how} leaves no key after a day`, async (t, world, db) => {
    await use(world, db);
    await shiftClocks(world, DAY_MS - HOUR_MS);
    t.true(await isStored(db));
    await shiftClocks(world, 2 * HOUR_MS);
    t.false(await isStored(db));
    t.false((await db.get('job#lock-queue')).found);
  });

simulate('a lock is freed although the nodes refuse its TTL', async (t, world, db) => {
  const refusal = new FulcrumError({ code: 'CLOCK_SKEW', message: 'unconfirmed', definite: true, retryable: true });
  const lease = await db
    .withTap({
      read: (_, waiter) => waiter,
      write: (_, { mutation }, waiter) => {
        if (mutation.kind === 'put' && mutation.ttlMs > 0) throw refusal;
        return waiter;
      },
    })
    .lock('job');
  await lease.release();
  t.is(lease.releaseError, undefined);
  await t.notThrowsAsync((await world.connect()).lock('job', { waitMs: 0 }));
});

simulate('a held lock does not expire when the clocks jump by days', async (t, world, db) => {
  await takeTurn(db);
  const lease = await db.lock('job', { ttlMs: 60_000 });
  await shiftClocks(world, 3 * DAY_MS);
  await t.throwsAsync((await world.connect()).lock('job', { waitMs: 70_000 }), { code: 'TIMEOUT' });
  t.false(lease.signal.aborted);
});

simulate(
  'a lock that was stored without a TTL expires after its next release, and its tokens grow',
  async (t, world, db) => {
    await db.put('job', { holder: null, token: 7, ttlMs: 1_000 });
    const token = await takeTurn(db);
    t.true(token > 7);
    await shiftClocks(world, DAY_MS + HOUR_MS);
    t.false(await isStored(db));
    t.true((await takeTurn(db)) > token);
  },
);

simulate('a lock whose token is ahead of the clocks does not expire', async (t, world, db) => {
  const token = await takeTurn(db);
  await db.put('job', { holder: null, token: token + 3 * DAY_MS * 1_000, ttlMs: 1_000 }, { ttlMs: DAY_MS });
  const ahead = await takeTurn(db);
  await shiftClocks(world, 2 * DAY_MS);
  t.true((await takeTurn(db)) > ahead);
});

for (const [state, isPurged] of [
  ['has expired', false],
  ['has expired and its tombstone is purged', true],
] as const)
  simulate(`tokens grow if the clocks are set back after a lock ${state}`, async (t, world, db) => {
    // The second turn could continue the ballot of the first.
    await takeTurn(db);
    await shiftClocks(world, HOUR_MS);
    const token = await takeTurn(db);
    await shiftClocks(world, DAY_MS + HOUR_MS);
    t.false(await isStored(db));
    for (let seconds = 0; isPurged && (await db.get('job')).version !== undefined; seconds += 5) {
      if (seconds > 600) return t.fail('the tombstone was not purged');
      await world.sleep(5_000);
    }
    await shiftClocks(world, -2 * DAY_MS);
    t.true((await takeTurn(await world.connect())) > token);
  });

for (let seed = 1; seed <= SEEDS; seed += 1)
  simulate(
    `tokens grow through expiries, dead holders and clock changes (seed ${seed})`,
    async (t, world, db) => {
      let last = 0;
      for (let turn = 0; turn < 12; turn += 1) {
        const token = await (world.random.chance(0.2) ? dieHolding(world) : takeTurn(await world.connect()));
        t.true(token > last, `turn ${turn}`);
        last = token;
        for (let jumps = world.random.below(3); jumps > 0; jumps -= 1) {
          await shiftClocks(world, world.random.pick([-50, -25, -1, 1, 25, 50, 100]) * HOUR_MS);
          await isStored(db);
        }
      }
    },
    seed,
  );
