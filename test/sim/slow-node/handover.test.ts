/** A wrong verdict moves a key that has a long queue, because its commits wait for slow disks (rule 32e). */
import test, { type ExecutionContext } from 'ava';
import type { FulcrumError } from '../../../src/core/errors.js';
import { SdkSimulation } from '../updates/sdk-simulation.js';

const [INCREMENTS, COMMITS] = [900, 30];

/** Returns the number of unknown outcomes. */
async function unknownAfterMove(t: ExecutionContext, seed: number): Promise<number> {
  let unknown = 0;
  await new SdkSimulation(seed).run(async (simulation) => {
    const { cluster, clock } = simulation;
    const db = await simulation.connect();
    await db.atomic().put('total', 0).commit();
    for (const { disk } of cluster.nodes) disk.speed.writeMs = 100;
    const fromMs = clock.monotonicMs() + 500 * seed;
    const isForged = (): boolean => clock.monotonicMs() > fromMs && clock.monotonicMs() < fromMs + 1_000;
    cluster.network.options.forgedVote = () => (isForged() ? simulation.replicasOf('total')[0] : undefined);
    const every = (ms: number, length: number, call: (n: number) => Promise<unknown>) =>
      Array.from({ length }, (_, n) => simulation.sleep(ms * n).then(() => call(n)));
    const results = await Promise.allSettled([
      ...every(7, INCREMENTS, () => db.increment('total')),
      ...every(200, COMMITS, (n) => db.atomic().increment('total').put(`entry/${n}`, n).commit()),
    ]);
    const errors = results.flatMap((result) => (result.status === 'rejected' ? [result.reason as FulcrumError] : []));
    unknown = errors.filter(({ definite }) => !definite).length;
    const applied = Number((await db.get('total')).value) - (results.length - errors.length);
    t.true(applied >= 0 && applied <= unknown, `${applied} failed calls were applied`);
  });
  return unknown;
}

// If the previous coordinator keeps its waiting writes, every run leaves dozens to hundreds unknown. The key is
// saturated, so about one run in twenty still leaves some.
test('the previous coordinator hands its waiting writes over, instead of competing', async (t) => {
  const counts: number[] = [];
  for (let seed = 1; seed <= 8; seed += 1) counts.push(await unknownAfterMove(t, seed));
  t.true(counts.filter((count) => count <= 2).length >= 6, counts.join(' '));
});
