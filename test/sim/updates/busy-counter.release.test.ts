/** Transactions and plain increments on one counter all succeed, and each gets its own sum. */
import { valuesOf } from '../../integration/calls/transaction-cases.js';
import { scenario, upTo } from './contention-setup.js';

const LOAD_SECONDS = 8;

for (const [roundTripMs, commitsPerSecond] of [
  [0, 50],
  [20, 10],
  [40, 5],
] as const)
  scenario(
    `${commitsPerSecond} commits and 300 increments per second share a counter, with round trips of ${roundTripMs} ms`,
    async (t, simulation) => {
      t.timeout(600_000);
      simulation.cluster.network.options.distanceMs = () => roundTripMs / 2;
      const [plain, db] = [await simulation.connect(), await simulation.connect()];
      const atRate = (perSecond: number, call: (n: number) => Promise<number | undefined>) =>
        upTo(perSecond * LOAD_SECONDS).map((n) => simulation.sleep((1_000 * n) / perSecond).then(() => call(n)));
      const sums = await Promise.all([
        ...atRate(300, async () => (await plain.increment('sold')).value),
        ...atRate(commitsPerSecond, async (n) => {
          const { counters } = await db.atomic().put(`order/${n}`, n).increment('sold').commit();
          return counters?.['sold'];
        }),
      ]);
      t.deepEqual(
        sums.toSorted((a, b) => a! - b!),
        upTo(sums.length),
      );
      t.deepEqual(await valuesOf(db, 'sold'), [sums.length]);
    },
  );
