/** Property 2 of docs/operations/load.md for calls whose mix of reads and writes changes under overload. */
import { checkRefusals, simulate } from './contract.js';
import { codesOf, connectAll, Load, type Workload } from './spike.js';

for (const [timeoutMs, seeds] of [
  [2_000, [1, 2, 3, 13]],
  [5_000, [2, 7, 16]],
] as const)
  for (const seed of seeds)
    for (const thinkMs of [0.4 * timeoutMs, 0.75 * timeoutMs])
      simulate(
        `seed ${seed}: overloaded updates whose callbacks begin to take up to ${thinkMs} of ${timeoutMs} ms leave no outcome unknown`,
        async (t, simulation) => {
          let longestMs = 0;
          const update: Workload = (client, index) =>
            client.update(`u/${index}`, (n: number = 0) =>
              simulation.sleep(longestMs * simulation.random.unit()).then(() => n + 1),
            );
          const load = new Load(simulation, await connectAll(simulation, 1, { timeoutMs }), update);
          const calls = load.openLoop([2 * (await load.capacity()), 3.5 * timeoutMs]);
          await simulation.sleep(1.75 * timeoutMs);
          longestMs = thinkMs;
          checkRefusals(t, await calls);
        },
        seed,
      );

for (const writePercent of [0, 2, 20])
  for (const linkMs of [1, 20])
    simulate(
      `overloaded updates of which ${writePercent} % write regain their goodput after a slowdown, ${linkMs} ms away`,
      async (t, simulation) => {
        const update: Workload = (client, index) =>
          client.update(`u/${index}`, () => (index % 100 < writePercent ? index : undefined));
        const load = new Load(simulation, [await simulation.connect(() => linkMs)], update);
        const capacity = await load.capacity();
        const fromMs = simulation.clock.monotonicMs() + 7_000;
        const calls = load.openLoop([1.5 * capacity, 10_000]);
        await simulation.sleep(1_000);
        simulation.slowdown = 8;
        await simulation.sleep(4_000);
        simulation.slowdown = 1;
        const recent = (await calls).filter(({ endedMs }) => endedMs >= fromMs && endedMs < fromMs + 3_000);
        const goodput = recent.filter(({ code }) => code === 'ok').length / 3 / capacity;
        t.log(goodput);
        t.true(goodput >= 0.8);
        t.false(codesOf(await calls).includes('OUTCOME_UNKNOWN'));
      },
    );
