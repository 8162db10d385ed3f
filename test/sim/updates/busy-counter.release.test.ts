/** Transactions beside 300 plain increments per second on one counter (docs/protocol.md rules T1 and T7). */
import type { FulcrumError } from '../../../src/index.js';
import { valuesOf } from '../../integration/calls/transaction-cases.js';
import { scenario, upTo } from './contention-setup.js';

const LOAD_SECONDS = 8;
const LOADS = [
  { roundTripMs: 0, commitsPerSecond: 50, errors: [] },
  { roundTripMs: 20, commitsPerSecond: 10, errors: [] },
  { roundTripMs: 40, commitsPerSecond: 5, errors: [] },
  // More commits than one key can take.
  { roundTripMs: 40, commitsPerSecond: 30, errors: ['TIMEOUT'] },
];

for (const { roundTripMs, commitsPerSecond, errors } of LOADS)
  scenario(
    `a busy counter stays exact beside ${commitsPerSecond} commits per second, with round trips of ${roundTripMs} ms`,
    async (t, simulation) => {
      t.timeout(600_000);
      simulation.cluster.network.options.distanceMs = () => roundTripMs / 2;
      const [plain, db] = [await simulation.connect(), await simulation.connect()];
      const sums: number[] = [];
      const codes = new Set<string>();
      const atRate = (perSecond: number, call: (n: number) => Promise<unknown>) =>
        upTo(perSecond * LOAD_SECONDS).map((n) => simulation.sleep((1_000 * n) / perSecond).then(() => call(n)));
      const order = (n: number) => db.atomic().put(`order/${n}`, n).increment('sold').commit();
      await Promise.all([
        ...atRate(300, () => plain.increment('sold').then(({ value }) => sums.push(value))),
        ...atRate(commitsPerSecond, (n) =>
          order(n).then(
            ({ counters }) => sums.push(counters!['sold']!),
            (error: unknown) => codes.add((error as FulcrumError).code),
          ),
        ),
      ]);
      t.deepEqual([...codes], errors);
      t.deepEqual(
        sums.toSorted((a, b) => a - b),
        upTo(sums.length),
      );
      t.deepEqual(await valuesOf(db, 'sold'), [sums.length]);
    },
  );
