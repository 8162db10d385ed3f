/** Tests the `maxHoldMs` and `owner` options of a lock. */
import test, { type ExecutionContext } from 'ava';
import type { Client } from '../../../src/client/client.js';
import { FulcrumError } from '../../../src/core/errors.js';
import { hasControls } from '../../../src/core/util/control-characters.js';
import { fc } from '../../property-testing.js';
import { ClientHost, LockSimulation } from './lock-simulation.js';

function simulate(
  title: string,
  script: (t: ExecutionContext, world: LockSimulation, db: Client) => Promise<void>,
): void {
  test.serial(title, (t) => {
    const world = new LockSimulation();
    return world.run(async () => script(t, world, await world.connect()));
  });
}

test.serial(
  'a stuck holder is told to stop at maxHoldMs, before the next holder, who follows within the TTL',
  async (t) => {
    const times = fc.record({
      seed: fc.nat(),
      ttlMs: fc.integer({ min: 1_000, max: 4_000 }),
      maxHoldMs: fc.integer({ min: 1, max: 6_000 }),
      waitMs: fc.constantFrom(0, undefined),
    });
    const property = fc.property(times, ({ seed, ttlMs, maxHoldMs, waitMs }) => {
      const world = new LockSimulation(seed);
      return world.run(async () => {
        const [holder, waiter] = [await world.connect(), await world.connect()];
        const stuck = await holder.lock('job', { ttlMs, maxHoldMs });
        const startMs = world.nowMs;
        let abortedMs = Infinity;
        stuck.signal.addEventListener('abort', () => (abortedMs = world.nowMs - startMs));
        let next;
        while (next === undefined && world.nowMs - startMs < 20_000) {
          next = await waiter.lock('job', { waitMs }).catch(() => undefined);
          if (next === undefined) await world.sleep(100);
        }
        const takenMs = world.nowMs - startMs;
        t.is(Math.round(abortedMs), maxHoldMs);
        t.regex((stuck.signal.reason as Error).message, new RegExp(`maxHoldMs of ${maxHoldMs} ms`));
        t.true(takenMs > abortedMs + ttlMs / 2 && takenMs < maxHoldMs + ttlMs + 500, `taken after ${takenMs} ms`);
        t.true((next?.token ?? 0) > stuck.token);
        await stuck.release();
        await t.throwsAsync(holder.lock('job', { waitMs: 0 }), { code: 'TIMEOUT' });
      });
    });
    await fc.assert(property, { numRuns: 12 });
  },
);

simulate('a holder that stops after maxHoldMs frees the lock at once', async (t, world, db) => {
  const lease = await db.lock('job', { ttlMs: 600_000, maxHoldMs: 100 });
  await world.sleep(200);
  t.true(lease.signal.aborted);
  await t.throwsAsync(db.lock('job', { waitMs: 0 }), { code: 'TIMEOUT' });
  await lease.release();
  await t.notThrowsAsync(db.lock('job', { waitMs: 0 }));
});

simulate('maxHoldMs counts neither the wait nor the time after a release', async (t, world, db) => {
  const first = await db.lock('job');
  const waiting = (await world.connect()).lock('job', { maxHoldMs: 1_000 });
  await world.sleep(3_000);
  await first.release();
  const second = await waiting;
  await world.sleep(900);
  await second.release();
  await world.sleep(1_000);
  t.false(second.signal.aborted);
});

simulate('a blocked process sees maxHoldMs pass before any timer runs', async (t, world) => {
  const host = new ClientHost();
  const lease = await (await world.connect(host)).lock('job', { maxHoldMs: 100 });
  host.paused = true;
  await world.sleep(200);
  t.true(lease.signal.aborted);
});

simulate("a waiter's error shows any owner as text, and the holder keeps its lock", async (t, world, db) => {
  const other = await world.connect();
  const owners = fc.string({ unit: 'binary', maxLength: 100 });
  const examples = ['', 'a/owner/b', 'x/expiring', '\u001b[2J\n\u009b\u202e"', '\ud800', 'x'.repeat(200)];
  const property = fc.property(owners, async (owner) => {
    await using lease = await db.lock('job', { owner, ttlMs: 1_000 });
    for (const [waiter, waitMs] of [
      [other, 0],
      [other, 400],
      [db, 0],
    ] as const) {
      const error = await t.throwsAsync(waiter.lock('job', { waitMs, owner: 'waiter' }), {
        instanceOf: FulcrumError,
        code: 'TIMEOUT',
      });
      t.is(error.owner, owner.toWellFormed());
      t.is(JSON.parse(error.message.split(/held by (.*)/s)[1]!), owner.toWellFormed());
      t.false(hasControls(error.message));
    }
    t.false(lease.signal.aborted);
    t.deepEqual(Object.keys((await db.get<object>('job')).value!), ['holder', 'token', 'ttlMs', 'expiresAtMs']);
  });
  await fc.assert(property, { numRuns: 12, examples: examples.map((owner) => [owner]) });
});

simulate('callers that lose a race with waitMs 0 see the winner, on any client', async (t, world, db) => {
  const clients = [db, db, await world.connect(), await world.connect()];
  for (let round = 0; round < 10; round += 1) {
    const calls = clients.map((client, index) => client.lock(`job${round}`, { waitMs: 0, owner: `caller ${index}` }));
    const results = await Promise.allSettled(calls);
    const winner = results.findIndex(({ status }) => status === 'fulfilled');
    const seen = results.flatMap((result) =>
      result.status === 'rejected' ? [(result.reason as FulcrumError).owner] : [],
    );
    t.deepEqual(seen, Array(3).fill(`caller ${winner}`));
  }
});

simulate('a holder without an owner is not shown under the name of an earlier one', async (t, _, db) => {
  await (await db.lock('job', { owner: 'first' })).release();
  await db.lock('job');
  t.like(await t.throwsAsync(db.lock('job', { waitMs: 0 }), { message: /another caller/ }), { owner: undefined });
});

simulate('an invalid maxHoldMs or owner is refused, and nothing is stored', async (t, _, db) => {
  const invalid = { maxHoldMs: [0, -1, NaN, Infinity, '5', null], owner: [7, null, 'x'.repeat(201)] };
  for (const [name, values] of Object.entries(invalid))
    for (const value of values)
      await t.throwsAsync(db.lock('job', { [name]: value }), {
        code: 'INVALID_ARGUMENT',
        message: new RegExp(`^${name} must`),
      });
  t.false((await db.get('job')).found);
});
