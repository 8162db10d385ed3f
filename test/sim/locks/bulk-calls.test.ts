/** Runs `deletePrefix` and the writes of `import` and FLUSHDB beside clients that take locks, with delayed requests. */
import test from 'ava';
import type { Client } from '../../../src/client/client.js';
import { FulcrumError } from '../../../src/core/errors.js';
import { fc } from '../../property-testing.js';
import { ClientHost, LockSimulation } from './lock-simulation.js';

const KEY = 'jobs/nightly';
const OLD_LOCK = { holder: null, token: 1, ttlMs: 1_000 };

const ACTIONS = {
  deletePrefix: (db: Client) => db.deletePrefix('jobs/'),
  flush: (db: Client) => db.deleteUnlessLock(KEY, {}),
  importReleasedLock: (db: Client) => db.putUnlessLock(KEY, OLD_LOCK, {}),
  importHeldLock: (db: Client) => db.putUnlessLock(KEY, { ...OLD_LOCK, holder: 'gone', expiresAtMs: 1 }, {}),
  importData: (db: Client) => db.putUnlessLock(KEY, 'data', {}),
};

/** What one client does. A number is the time for which it holds the lock. */
type Step = readonly [action: keyof typeof ACTIONS | number, startMs: number, writeDelayMs: number];

const step: fc.Arbitrary<Step> = fc.tuple(
  fc.oneof(fc.constantFrom(0, 50, 3_000), fc.constantFrom(...(Object.keys(ACTIONS) as (keyof typeof ACTIONS)[]))),
  fc.nat(30).map((tenths) => tenths * 100),
  fc.constantFrom(0, 0, 300, 2_500),
);

/** A lock is taken after a deletion has listed its key, or released and deleted while another claim is in flight. */
const RACES: Step[][] = [
  [
    [0, 0, 0],
    ['deletePrefix', 100, 2_500],
    [3_000, 3_500, 0],
    [0, 3_600, 0],
  ],
  [
    ['importData', 0, 300],
    [3_000, 100, 0],
    ['deletePrefix', 1_000, 0],
    [0, 1_100, 0],
  ],
  [
    [0, 0, 2_500],
    [0, 500, 0],
    ['deletePrefix', 600, 0],
  ],
  [
    [0, 0, 300],
    [0, 100, 0],
    ['deletePrefix', 200, 0],
  ],
];

test.serial('no bulk call gives a lock a second holder, or a holder a lower token', async (t) => {
  await fc.assert(
    fc.property(fc.array(step, { minLength: 3, maxLength: 7 }), async (steps) => {
      const world = new LockSimulation();
      const [tokens, holders]: [number[], number[]] = [[], []];
      let holderCount = 0;
      const hold = async (db: Client, ms: number): Promise<void> => {
        await using lease = await db.lock(KEY, { ttlMs: 60_000, waitMs: 4_000 });
        tokens.push(lease.token);
        holders.push((holderCount += 1));
        await world.sleep(ms);
        holderCount -= 1;
      };
      const run = async ([action, startMs, writeDelayMs]: Step, at: number): Promise<void> => {
        const host = Object.assign(new ClientHost(), { writeDelayMs: () => writeDelayMs });
        await using db = await world.connect(host, `n${3 - (at % 3)}`);
        await world.sleep(startMs);
        await (typeof action === 'number' ? hold(db, action) : ACTIONS[action](db)).catch((error: unknown) => {
          // A call may find the key in use, or holding other data.
          if (!(error instanceof FulcrumError)) throw error;
        });
      };
      await world.run(() => Promise.all(steps.map(run)).then(() => undefined));
      return holders.every((count) => count === 1) && tokens.every((token, at) => at === 0 || token > tokens[at - 1]!);
    }),
    {
      numRuns: 6 * Number(process.env['LOCK_SEEDS'] ?? 2),
      examples: [...RACES, RACES[0]!.with(1, ['flush', 100, 2_500])].map((steps) => [steps]),
    },
  );
  t.pass();
});

test.serial('deletePrefix deletes a released lock, and names one that has a holder or a token in the future', (t) => {
  const world = new LockSimulation();
  return world.run(async () => {
    const db = await world.connect();
    await db.lock('jobs/held');
    await (await db.lock('jobs/released')).release();
    await db.put('jobs/ahead', { ...OLD_LOCK, token: Math.floor(db.clusterTimeMs() + 60_000) * 1_000 });
    await db.put('jobs/similar', { holder: 'ada', token: 'abc', ttlMs: 1 });
    t.deepEqual(await db.collection('jobs/').deletePrefix('', { all: true }), { deleted: 2, locks: ['ahead', 'held'] });
  });
});
