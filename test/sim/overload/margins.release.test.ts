/** The properties of docs/operations/load.md at the edges: pauses, short timeouts and long links. */
import type { Client } from '../../../src/client/client.js';
import { checkRefusals, simulate } from './contract.js';
import type { CostlySimulation } from './costly-simulation.js';
import { codesOf, connectAll, Load, slowestMs, WORKLOADS, type WorkloadName } from './spike.js';

const TIMEOUT_MS = 2_000;

for (const workload of ['inserts', 'commits'] as const)
  for (let pauseAtMs = 1_900; pauseAtMs <= 2_500; pauseAtMs += 100)
    simulate(
      `a pause ${pauseAtMs} ms into too large a burst of ${workload} leaves no outcome unknown`,
      async (t, simulation) => {
        const load = new Load(
          simulation,
          await connectAll(simulation, 1, { timeoutMs: TIMEOUT_MS }),
          WORKLOADS[workload],
        );
        const calls = load.openLoop([(3.2 * (await load.capacity())) / 0.6, 600]);
        await simulation.sleep(pauseAtMs);
        await simulation.pauseNodes(240);
        checkRefusals(t, await calls);
      },
    );

for (const timeoutMs of [100, 200])
  simulate(`nodes with a queue and slow disks refuse writes that have only ${timeoutMs} ms`, async (t, simulation) => {
    const heavy = new Load(simulation, await connectAll(simulation, 2), WORKLOADS.inserts);
    const hasty = new Load(simulation, await connectAll(simulation, 1, { timeoutMs }), WORKLOADS.overwrites);
    simulation.slowdown = simulation.sdkSlowdown = 0.1;
    for (const { disk } of simulation.cluster.nodes) disk.speed.writeMs = 200;
    const busy = heavy.closedLoop(4_000, 2_000);
    await simulation.sleep(1_200);
    t.deepEqual(codesOf(await hasty.openLoop([50, 500])), ['OVERLOADED']);
    t.true(simulation.cluster.nodes.every(({ queueingDelayMs }) => queueingDelayMs > 0));
    await busy;
  });

simulate('a burst over a long link succeeds after an overload has ended', async (t, simulation) => {
  let linkMs = 1;
  const load = new Load(simulation, [await simulation.connect(() => linkMs)], WORKLOADS.inserts);
  simulation.slowdown = 8;
  await load.closedLoop(500, 4_000);
  [simulation.slowdown, linkMs] = [0.2, 400];
  await simulation.sleep(1_000);
  const calls = await Promise.all(Array.from({ length: 2_000 }, () => load.call()));
  t.log(slowestMs(calls));
  t.deepEqual(codesOf(calls), ['ok']);
});

simulate('a queue in the network, which no node reports, leaves no outcome unknown', async (t, simulation) => {
  let freeAtMs = 0;
  // The link carries one request per millisecond.
  const client = await simulation.connect((_request, direction) => {
    const nowMs = simulation.clock.monotonicMs();
    return direction === 'request' ? (freeAtMs = Math.max(freeAtMs, nowMs) + 1) - nowMs : 1;
  });
  simulation.slowdown = 0.2;
  const calls = await new Load(simulation, [client], WORKLOADS.inserts).openLoop([2_000, 12_000]);
  checkRefusals(t, calls);
});

for (const workload of ['inserts', 'gets', 'commits'] as const)
  simulate(`${workload} within a client's equal share do not wait for another's overload`, async (t, simulation) => {
    const [heavy, modest] = (await connectAll(simulation, 2)).map((client, at) =>
      loadOf(simulation, client, workload, at),
    );
    const capacity = await heavy!.capacity();
    const [excess, calls] = await Promise.all([
      heavy!.openLoop([2 * capacity, 7_000]),
      modest!.openLoop([0.35 * capacity, 7_000]),
    ]);
    t.log(slowestMs(calls));
    checkRefusals(t, excess);
    t.deepEqual(codesOf(calls), ['ok']);
    t.true(slowestMs(calls) < 1_500);
  });

for (const workload of ['inserts', 'gets', 'commits'] as const)
  for (const heavyTimeoutMs of [1_500, 5_000])
    simulate(
      `a burst of ${workload} that fits an equal share succeeds beside an overload with timeouts of ${heavyTimeoutMs} ms`,
      async (t, simulation) => {
        const heavy = loadOf(
          simulation,
          await simulation.connect(undefined, { timeoutMs: heavyTimeoutMs }),
          workload,
          0,
        );
        const bursty = loadOf(simulation, await simulation.connect(), workload, 1);
        const capacity = await heavy.capacity();
        const excess = heavy.openLoop([3 * capacity, 9_000]);
        await simulation.sleep(5_500);
        const calls = await Promise.all(Array.from({ length: Math.round(1.2 * capacity) }, () => bursty.call()));
        t.log(slowestMs(calls));
        checkRefusals(t, await excess);
        t.deepEqual(codesOf(calls), ['ok']);
      },
    );

/** Two loads with different `parity` use different keys. */
function loadOf(simulation: CostlySimulation, client: Client, workload: WorkloadName, parity: number): Load {
  return new Load(simulation, [client], (_, index) => WORKLOADS[workload](client, 2 * index + parity));
}
