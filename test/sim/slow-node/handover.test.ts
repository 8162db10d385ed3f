/** A wrong verdict moves a key that has a long queue, because its commits wait for slow disks (rules 14b and 32e). */
import test from 'ava';
import { SdkSimulation } from '../updates/sdk-simulation.js';

const RUN_MS = 6_000;

/** Returns the errors of the increments and of the commits, and how many failed calls were applied. */
async function moveKey(seed: number, commitPeriodMs: number) {
  let result!: { increments: string[]; commits: string[]; surplus: number };
  await new SdkSimulation(seed).run(async (simulation) => {
    const { cluster, clock } = simulation;
    const db = await simulation.connect();
    await db.atomic().put('total', 0).commit();
    for (const { disk } of cluster.nodes) disk.speed.writeMs = 100;
    const fromMs = clock.monotonicMs() + 500 * (seed % 9);
    const isForged = (): boolean => clock.monotonicMs() > fromMs && clock.monotonicMs() < fromMs + 1_000;
    cluster.network.options.forgedVote = () => (isForged() ? simulation.replicasOf('total')[0] : undefined);
    let applied = 0;
    const every = async (ms: number, call: (n: number) => Promise<unknown>): Promise<string[]> => {
      const calls = Array.from({ length: RUN_MS / ms }, (_, n) => simulation.sleep(ms * n).then(() => call(n)));
      const errors = (await Promise.allSettled(calls)).flatMap((one) => ('reason' in one ? String(one.reason) : []));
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

for (let seed = 1; seed <= 6; seed += 1) {
  test(`seed ${seed}: moving a key with a backlog fails no call`, async (t) => {
    t.deepEqual(await moveKey(seed, 1_000), { increments: [], commits: [], surplus: 0 });
  });

  test(`seed ${seed}: moving a key that gets more commits than it can serve fails no increment`, async (t) => {
    const { increments, commits, surplus } = await moveKey(seed, 200);
    t.deepEqual(increments, []);
    t.true(surplus >= 0 && surplus <= commits.filter((error) => error.includes('unknown')).length, `${surplus}`);
  });
}
