/** Properties 1 and 4 of docs/operations/load.md, for writes and commits that compete for the same nodes. */
import { checkRefusals, simulate } from './contract.js';
import { connectAll, Load, WORKLOADS } from './spike.js';

for (const [seed, writes, commits, clientCount] of [
  [1, 'inserts', 'commits', 2],
  [2, '8 KiB values', 'transactions', 1],
  [3, 'overwrites', 'transactions', 2],
  [4, 'inserts', 'commits', 1],
] as const)
  simulate(
    `${writes} do not starve the ${commits} of ${clientCount === 1 ? 'the same' : 'another'} client`,
    async (t, simulation) => {
      const clients = await connectAll(simulation, clientCount);
      const loads = [
        new Load(simulation, clients.slice(0, 1), WORKLOADS[writes]),
        new Load(simulation, clients.slice(-1), WORKLOADS[commits]),
      ];
      const capacities = [await loads[0]!.capacity(), await loads[1]!.capacity()];
      const endMs = simulation.clock.monotonicMs() + 8_000;
      const calls = await Promise.all(loads.map((load, index) => load.openLoop([1.5 * capacities[index]!, 8_000])));
      const shares = calls.map(
        (ofKind, index) =>
          ofKind.filter(({ code, endedMs }) => code === 'ok' && endedMs > endMs - 3_000 && endedMs <= endMs).length /
          3 /
          capacities[index]!,
      );
      t.log(shares);
      checkRefusals(t, calls.flat());
      t.true(Math.min(...shares) >= 0.15);
    },
    seed,
  );
