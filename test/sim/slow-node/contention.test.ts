/** A change of coordinator leaves no lock or reservation behind, for which other calls would wait until it expires. */
import test from 'ava';
import { ACCOUNTS } from '../../../chaos/bank/accounts.js';
import type { Client } from '../../../src/client/client.js';
import type { CostlySimulation } from '../overload/costly-simulation.js';
import { Prng } from '../plan/prng.js';
import { createSimulation, FAULTS, stutter } from './slow-case.js';

type Fault = (simulation: CostlySimulation, random: Prng) => Promise<void>;
type Call = (db: Client, random: Prng, think: () => Promise<void>) => Promise<unknown>;

/** Returns the time of the slowest call of four callers. */
async function slowestMs(seed: number, call: Call, fault: Fault): Promise<number> {
  const [simulation, random] = [createSimulation({ seed, nodes: 3, replicas: 3 }), new Prng(seed, 'contention')];
  const { clock } = simulation;
  let [mostMs, isOver] = [0, false];
  await simulation.run(async () => {
    await (await simulation.connect()).atomic().put('enables transactions', 1).commit();
    const callers = Array.from({ length: 4 }, async () => {
      for (const db = await simulation.connect(); !isOver; await simulation.sleep(random.between(0, 20))) {
        const startedMs = clock.monotonicMs();
        await call(db, random, () => simulation.sleep(20));
        mostMs = Math.max(mostMs, clock.monotonicMs() - startedMs);
      }
    });
    await fault(simulation, random);
    isOver = true;
    await Promise.all(callers);
  });
  return mostMs;
}

const CALLS: Record<string, Call> = {
  // They reserve their keys after a conflict.
  transactions: (db, random, think) =>
    db.transaction(async (tx) => {
      const key = random.pick(ACCOUNTS.slice(0, 3));
      const { value = 0 } = await tx.get<number>(key);
      await think();
      tx.put(key, value + 1);
    }),
  // Their locks have priority, and so a hold time of 3 s.
  'commits of many keys': (db, random) =>
    ACCOUNTS.reduce((commit, key) => commit.put(key, random.below(100)), db.atomic()).commit(),
};

const CHANGES: Record<string, Fault> = {
  'each node pauses in turn': async (simulation, random) => {
    for (const { name } of simulation.cluster.nodes) {
      await simulation.sleep(random.between(1_500, 2_000));
      const end = stutter(simulation, name, 400, 100);
      await simulation.sleep(450);
      end();
    }
    await simulation.sleep(2_000);
  },
  'wrong verdicts keep changing': (simulation, random) => {
    FAULTS['a wrong verdict that keeps changing'](simulation, 'n1', random);
    return simulation.sleep(6_000);
  },
};

/** Two thirds of the time after which a reservation, or a lock with priority, expires. */
const BOUNDS_MS: Record<string, number> = { transactions: 1_000, 'commits of many keys': 2_000 };

for (const [calls, call] of Object.entries(CALLS))
  for (const [changes, fault] of Object.entries(CHANGES))
    for (const seed of [1, 3])
      test(`seed ${seed}: contended ${calls} wait for no expiry while ${changes}`, async (t) => {
        const ms = await slowestMs(seed, call, fault);
        t.true(ms < BOUNDS_MS[calls]!, `${ms} ms`);
      });
