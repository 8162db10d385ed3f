/** `client.transaction` under contention and message loss. Simulated time allows tests of the default timeout. */
import type { Client } from '../../../src/client/client.js';
import { FulcrumError } from '../../../src/core/errors.js';
import { add, valuesOf } from '../../integration/calls/transaction-cases.js';
import { acrossZones, NODES, scenario, upTo } from './contention-setup.js';

function order(db: Client, n: number, timeoutMs?: number): Promise<number | undefined> {
  return db.transaction(
    (tx) => {
      tx.put(`order/${n}`, n);
      return add(tx, 'sold', 1);
    },
    { opId: `order-${n}`, timeoutMs },
  );
}

for (const count of [1, 5]) {
  scenario(`50 transactions on one key from ${count} clients need few attempts`, async (t, simulation) => {
    const clients = await Promise.all(upTo(count).map(() => simulation.connect()));
    let runs = 0;
    const sell = (n: number): Promise<number> =>
      clients[n % count]!.transaction((tx) => {
        runs += 1;
        tx.put(`order/${n}`, n);
        return add(tx, 'sold', 1);
      });
    t.is(new Set(await Promise.all(upTo(50).map(sell))).size, 50);
    t.true(runs <= 250, `${runs} runs; without a queue there are up to 1,275`);
  });
}

for (const count of [1, 5, 50]) {
  scenario(`50 orders of one article from ${count} clients succeed with default options`, async (t, simulation) => {
    const clients = await Promise.all(upTo(count).map(() => simulation.connect(() => 5)));
    const results = await Promise.all(upTo(50).map((n) => order(clients[n % count]!, n)));
    t.deepEqual(
      results.sort((a, b) => a! - b!),
      upTo(50),
    );
  });

  scenario(`50 callers on ${count} clients keep transferring between four accounts`, async (t, simulation) => {
    const clients = await Promise.all(upTo(count).map(() => simulation.connect()));
    const expected = [0, 0, 0, 0];
    const transfers = upTo(50).map(async (n) => {
      for (const amount of upTo(3)) {
        const from = Math.floor(simulation.random.unit() * 4);
        const to = (from + amount) % 4;
        await clients[n % count]!.transaction(async (tx) => {
          await add(tx, `${from}`, -amount);
          await add(tx, `${to}`, amount);
        });
        expected[from]! -= amount;
        expected[to]! += amount;
      }
    });
    await Promise.all(transfers);
    t.deepEqual(await valuesOf(clients[0]!, '0', '1', '2', '3'), expected);
  });
}

scenario('across continents, one order needs no retry, and 15 at once finish within 30 s', async (t, simulation) => {
  const clients = await acrossZones(simulation, NODES);
  for (const [at, db] of clients.entries()) {
    await order(db, -at);
    t.is(db.metrics().retries, 0);
  }
  await Promise.all(upTo(15).map((n) => order(clients[n % 3]!, n, 30_000)));
  t.deepEqual(await valuesOf(clients[0]!, 'sold'), [18]);
});

scenario('despite lost messages, an opId applies once and every call gets its result', async (t, simulation) => {
  const lossy = (): number => (simulation.random.unit() < 0.15 ? Infinity : 1);
  const clients = await Promise.all(upTo(3).map(() => simulation.connect(lossy, { breaker: false })));
  const deliver = (db: Client, n: number): Promise<number | undefined> =>
    order(db, n).catch((error: unknown) => {
      if (!(error instanceof FulcrumError) || !error.retryable) throw error;
      return deliver(db, n);
    });
  for (const n of upTo(15)) {
    t.deepEqual(await Promise.all(clients.map((db) => deliver(db, n))), [n, n, n]);
  }
  t.deepEqual(await valuesOf(await simulation.connect(), 'sold'), [15]);
});
