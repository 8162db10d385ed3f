/** Property 3 of docs/operations/load.md: a call that waits for a lock or a disk delays no other call. */
import type { Client } from '../../../src/client/client.js';
import { Prng } from '../plan/prng.js';
import { simulate } from './contract.js';
import { codesOf, connectAll, Load, slowestMs, WORKLOADS, type Workload } from './spike.js';

for (const seed of [1, 2]) {
  const random = new Prng(seed, 'waiting');
  const [callers, keys] = (
    [
      [100, 20],
      [500, 2],
    ] as const
  )[seed - 1]!;
  simulate(
    `${callers} commits of ${keys} keys that wait for one lock delay no call on other keys (seed ${seed})`,
    async (t, simulation) => {
      const clients = await connectAll(simulation, 1);
      const order: Workload = (client, index) => {
        const commit = client.atomic().increment('stock');
        for (let row = 1; row < keys; row += 1) commit.put(`order/${index}/${row}`, 1);
        return commit.commit({ timeoutMs: 30_000 });
      };
      simulation.slowdown = 0.25;
      for (const { disk } of simulation.cluster.nodes) disk.speed.writeMs = random.between(5, 15);
      const orders = new Load(simulation, clients, order).closedLoop(callers, 1);
      await simulation.sleep(1_500);
      const endMs = simulation.clock.monotonicMs() + 500;
      const others = await Promise.all(
        [
          new Load(simulation, clients, WORKLOADS.gets),
          new Load(simulation, clients, WORKLOADS.inserts),
          new Load(simulation, clients, WORKLOADS.transactions),
          new Load(simulation, await connectAll(simulation, 1), WORKLOADS.commits),
        ].map((load) => load.openLoop([50, 500])),
      );
      t.log(others.map(slowestMs), slowestMs(await orders));
      t.deepEqual(codesOf([...others.flat(), ...(await orders)]), ['ok']);
      t.true(slowestMs(others.flat()) < 500);
      t.true((await orders).filter(({ endedMs }) => endedMs > endMs).length > callers / 4, 'the lock was still busy');
    },
    seed,
  );

  const [stalled, level] = [random.pick(['n1', 'n2', 'n3']), seed === 1 ? 'ONE' : 'QUORUM'] as const;
  simulate(
    `the stalled disk of ${stalled} delays no get at ${level}, and no call is refused (seed ${seed})`,
    async (t, simulation) => {
      const clients = await connectAll(simulation, seed, { hedge: { reads: false } });
      const keys = random.between(20, 500);
      const puts = new Load(simulation, clients, (client, index) => client.put(`k/${index % keys}`, index));
      const gets = new Load(simulation, clients, (client: Client) => client.get(`k/${random.below(keys)}`, { level }));
      await puts.openLoop([150, 500]);
      simulation.cluster.node(stalled).disk.speed.writeMs = 1e7;
      const written = puts.openLoop([150, 7_000]);
      const early = await gets.openLoop([150, 500]);
      const later = await gets.openLoop([150, 6_000]);
      t.log(slowestMs(early), slowestMs(later), slowestMs(await written));
      t.deepEqual(codesOf([...early, ...later, ...(await written)]), ['ok']);
      t.true(slowestMs(early) < 2_000 && slowestMs(later) < 500);
    },
    seed,
  );
}

for (const workload of ['inserts', 'commits'] as const)
  simulate(`gets do not wait behind the same client's burst of ${workload}`, async (t, simulation) => {
    const clients = [await simulation.connect()];
    const [writes, reads] = [workload, 'gets' as const].map((name) => new Load(simulation, clients, WORKLOADS[name]));
    const burst = writes!.openLoop([20 * (await writes!.capacity()), 100]);
    await simulation.sleep(200);
    const gets = await reads!.openLoop([500, 1_000]);
    t.deepEqual(codesOf([...gets, ...(await burst)]), ['ok']);
    t.true(slowestMs(gets) < slowestMs(await burst) / 2, `${slowestMs(gets)} ms and ${slowestMs(await burst)} ms`);
  });

simulate("a burst of puts keeps half of its client's maxInFlight beside a pool of gets", async (t, simulation) => {
  const clients = await connectAll(simulation, 1, { maxInFlight: 16 });
  const [writes, reads] = [
    new Load(simulation, clients, WORKLOADS.inserts),
    new Load(simulation, clients, WORKLOADS.gets),
  ];
  const [puts, gets] = await Promise.all([writes.closedLoop(1_500, 1), reads.closedLoop(50, 4_000)]);
  t.true(slowestMs(puts) < 3_000, `${slowestMs(puts)} ms`);
  t.deepEqual(codesOf([...puts, ...gets]), ['ok']);
});
