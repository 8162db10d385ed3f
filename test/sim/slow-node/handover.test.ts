/** A wrong verdict moves a key that has a long queue, because its commits wait for slow disks (rules 14b and 32e). */
import test from 'ava';
import type { FulcrumError } from '../../../src/core/errors.js';
import { Prng } from '../plan/prng.js';
import { upTo } from '../updates/contention-setup.js';
import { SdkSimulation } from '../updates/sdk-simulation.js';

const RUN_MS = 6_000;

/** Returns the errors of the increments and of the commits, and how many failed calls were applied. */
async function moveKey(seed: number, commitPeriodMs: number, writeMs = 100, verdictMs = 1_000) {
  let result!: { increments: FulcrumError[]; commits: FulcrumError[]; surplus: number };
  await new SdkSimulation(seed).run(async (simulation) => {
    const { cluster, clock } = simulation;
    const db = await simulation.connect();
    await db.atomic().put('total', 0).commit();
    for (const { disk } of cluster.nodes) disk.speed.writeMs = writeMs;
    const fromMs = clock.monotonicMs() + 500 * (seed % 9);
    const isForged = (): boolean => clock.monotonicMs() > fromMs && clock.monotonicMs() < fromMs + verdictMs;
    cluster.network.options.forgedVote = () => (isForged() ? simulation.replicasOf('total')[0] : undefined);
    let applied = 0;
    const every = async (ms: number, call: (n: number) => Promise<unknown>): Promise<FulcrumError[]> => {
      const calls = Array.from({ length: RUN_MS / ms }, (_, n) => simulation.sleep(ms * n).then(() => call(n)));
      const errors = (await Promise.allSettled(calls)).flatMap((one) =>
        'reason' in one ? (one.reason as FulcrumError) : [],
      );
      applied += calls.length - errors.length;
      return errors;
    };
    const [increments, commits] = await Promise.all([
      every(7, () => db.increment('total')),
      every(commitPeriodMs, (n) => db.atomic().increment('total').put(`entry/${n}`, n).commit()),
    ]);
    result = { increments, commits, surplus: Number((await db.get('total')).value) - applied };
  });
  return result;
}

for (const seed of upTo(12)) {
  const random = new Prng(seed, 'handover');
  const writeMs = 70 + random.below(31);
  // A commit holds the key for about four disk writes.
  const periodMs = Math.round(writeMs * (5 + 3 * random.unit()));
  const verdictMs = 300 + random.below(3_000);
  const load = `syncs of ${writeMs} ms and a commit every ${periodMs} ms`;
  test(`seed ${seed}: moving a key for ${verdictMs} ms, with ${load}, fails no call`, async (t) => {
    t.deepEqual(await moveKey(seed, periodMs, writeMs, verdictMs), { increments: [], commits: [], surplus: 0 });
  });
}

for (const seed of upTo(6)) {
  test(`seed ${seed}: moving a key that gets more commits than it can serve fails no increment`, async (t) => {
    const { increments, commits, surplus } = await moveKey(seed, 200);
    t.deepEqual(increments, []);
    t.true(surplus >= 0 && surplus <= commits.filter(({ definite }) => !definite).length, `${surplus}`);
  });
}
