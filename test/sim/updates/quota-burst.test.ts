/** Bursts of transactions on one key end in commits and refusals, and not in timeouts (docs/protocol.md rule T19). */
import type { Client, FulcrumError } from '../../../src/index.js';
import { scenario, upTo } from './contention-setup.js';
import type { SdkSimulation } from './sdk-simulation.js';

interface Writes {
  put(key: string, value: unknown): unknown;
  increment(key: string, by: number, bounds: { max: number }): unknown;
}

type Call = (db: Client, n: number) => Promise<unknown>;

/** Connects to nodes that are a round trip of 40 ms apart. */
async function connect(simulation: SdkSimulation): Promise<Client> {
  simulation.cluster.network.options.distanceMs = () => 20;
  const db = await simulation.connect();
  await simulation.sleep(3_000);
  return db;
}

/** Starts 60 calls 5 ms apart. Returns how many had each outcome, and the time until the last of them. */
async function burst(simulation: SdkSimulation, db: Client, call: Call) {
  const counts: Record<string, number> = {};
  const lastMs: Record<string, number> = {};
  const startedMs = simulation.clock.monotonicMs();
  const run = async (n: number): Promise<void> => {
    await simulation.sleep(5 * n);
    const outcome = await call(db, n).then(
      () => 'ok',
      (error: unknown) => (error as FulcrumError).incrementFailure ?? (error as FulcrumError).code,
    );
    counts[outcome] = (counts[outcome] ?? 0) + 1;
    lastMs[outcome] = simulation.clock.monotonicMs() - startedMs;
  };
  await Promise.all(upTo(60).map(run));
  return { counts, lastMs };
}

function addJob<W extends Writes>(writes: W, n: number, max: number): W {
  writes.increment('quota', 1, { max });
  writes.put(`job/${n}`, 'x');
  writes.put(`due/${n}`, 'x');
  return writes;
}

const BURSTS: [title: string, commits: number, refusal: string, call: Call][] = [
  ['commits', 20, 'above-max', (db, n) => addJob(db.atomic(), n, 20).commit()],
  ['commits with an opId', 20, 'above-max', (db, n) => addJob(db.atomic(), n, 20).commit({ opId: `job-${n}` })],
  ['functions', 20, 'above-max', (db, n) => db.transaction((tx) => void addJob(tx, n, 20))],
  [
    'functions with an opId',
    20,
    'above-max',
    (db, n) => db.transaction((tx) => void addJob(tx, n, 20), { opId: `job-${n}` }),
  ],
  [
    'decrements',
    20,
    'below-min',
    (db, n) => db.atomic().put(`a/${n}`, 1).increment('quota', -1, { min: -20 }).commit(),
  ],
  ['commits with a check', 15, 'above-max', (db, n) => addJob(db.atomic(), n, 15).check('closed', 'absent').commit()],
  [
    'commits that first lock another counter',
    5,
    'above-max',
    (db, n) => addJob(db.atomic(), n, 5).increment('all').commit(),
  ],
  [
    'commits with priority',
    5,
    'above-max',
    (db, n) =>
      upTo(3)
        .reduce((all, part) => all.put(`part/${n}/${part}`, 1), addJob(db.atomic(), n, 5).increment('all'))
        .commit(),
  ],
  [
    'commits that lock a counter and then create one key',
    1,
    'CONDITION_FAILED',
    (db, n) => db.atomic().increment('all').check('winner', 'absent').put('winner', n).commit(),
  ],
];

for (const [title, commits, refusal, call] of BURSTS)
  scenario(`a burst of ${title} is refused soon after the last one that fits`, async (t, simulation) => {
    const db = await connect(simulation);
    const { counts, lastMs } = await burst(simulation, db, call);
    t.deepEqual(counts, { ok: commits, [refusal]: 60 - commits });
    // Twenty commits fit in this time only if each holds the counter for two round trips.
    t.true(lastMs['ok']! < 2_300, JSON.stringify(lastMs));
    t.true(lastMs[refusal]! - lastMs['ok']! < 600, JSON.stringify(lastMs));
    // The refused transactions have left no lock and no waiting request.
    const startedMs = simulation.clock.monotonicMs();
    await db.atomic().increment('all').increment('quota').commit();
    t.true(simulation.clock.monotonicMs() - startedMs < 600);
  });

scenario('a call that must be refused does not wait behind transactions that commit', async (t, simulation) => {
  const db = await connect(simulation);
  const { version: stale } = await db.put('quota', 0);
  await db.put('closed', true);
  const long = { timeoutMs: 30_000 };
  const busy = burst(simulation, db, (_, n) => addJob(db.atomic(), n, 100).commit(long));
  await simulation.sleep(600);
  const refused = {
    increment: db.increment('quota', 1, { max: 1 }),
    'increment with an opId': db.increment('quota', -90, { min: 0, opId: 'plain' }),
    commit: addJob(db.atomic(), 61, 1).commit(),
    function: db.transaction((tx) => void addJob(tx, 62, 1), { opId: 'function' }),
    'check of the counter': db.atomic().check('quota', stale).put('quota', 0).commit(),
    'check of another key': addJob(db.atomic(), 63, 100).check('closed', 'absent').commit(),
    'one of several checks': addJob(db.atomic(), 64, 100).check('a', 'absent').check('closed', 'absent').commit(),
  };
  const startedMs = simulation.clock.monotonicMs();
  await Promise.all(
    Object.entries(refused).map(async ([name, call]) => {
      await t.throwsAsync<FulcrumError>(call, { code: 'CONDITION_FAILED' }, name);
      t.true(simulation.clock.monotonicMs() - startedMs < 600, name);
    }),
  );
  t.deepEqual((await busy).counts, { ok: 60 });
  t.is((await db.get('quota')).value, 60);
});
