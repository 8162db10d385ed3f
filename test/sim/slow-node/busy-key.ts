/** Many writes to one key are in flight while its primary has a fault (rules 14b and 32). */
import test from 'ava';
import type { Client } from '../../../src/client/client.js';
import type { Policy } from '../../../src/core/policy.js';
import { Prng } from '../plan/prng.js';
import { createSimulation, FAULTS, type Fault } from './slow-case.js';

const KEY = 'total';
const RUN_MS = 3_500;

export function drawBusyKey(seed: number) {
  const random = new Prng(seed, 'busy key');
  const faults = Object.keys(FAULTS) as Fault[];
  const fault = faults[seed % faults.length]!;
  return {
    seed,
    fault,
    nodes: random.pick([3, 3, 5]),
    policy: random.pick<Policy>(['PC/EC', 'PC/EC', 'PA/EC']),
    callers: random.pick([48, 100, 200]),
    // Plain clients know nothing of slow nodes, and send everything to one healthy node.
    isPlain: fault !== 'a slow client link' && random.chance(0.25),
    readShare: random.pick([0, 0.2]),
  };
}

/** Returns the failures, the results of the increments, and the final value. */
export async function runBusyKey({
  seed,
  fault,
  nodes,
  policy,
  callers,
  isPlain,
  readShare,
}: ReturnType<typeof drawBusyKey>) {
  const [simulation, random] = [createSimulation({ seed, nodes, replicas: 3 }, { policy }), new Prng(seed, 'busy run')];
  simulation.slowdown = 0.3;
  const [failures, sums]: [string[], number[]] = [[], []];
  let total: unknown;
  await simulation.run(async () => {
    const [victim] = simulation.replicasOf(KEY);
    const others = simulation.cluster.nodes.filter(({ name }) => name !== victim);
    const clients: Client[] = [];
    while (clients.length < 6)
      clients.push(
        await (isPlain
          ? simulation.connectThrough(random.pick(others).name, {}, undefined, false)
          : simulation.connect()),
      );
    await clients[0]!.increment(KEY, 0);
    await simulation.sleep(1_000);
    const startMs = simulation.clock.monotonicMs();
    const elapsedMs = (): number => simulation.clock.monotonicMs() - startMs;
    const loops = Array.from({ length: callers }, async (_, caller) => {
      // The callers send in bursts, so that more writes are in flight than the window holds.
      for (
        const db = clients[caller % clients.length]!;
        elapsedMs() < RUN_MS;
        await simulation.sleep(40 - (elapsedMs() % 40))
      )
        try {
          if (random.chance(readShare)) await db.get(KEY);
          else sums.push((await db.increment(KEY)).value);
        } catch (error) {
          failures.push(`at ${Math.round(elapsedMs())} ms: ${String(error)}`);
        }
    });
    await simulation.sleep(400 + random.between(0, 8));
    const end = FAULTS[fault](simulation, victim!, random);
    await simulation.sleep(fault === 'a freeze' ? RUN_MS + 5_000 : 1_800);
    end();
    await Promise.all(loops);
    total = (await clients[0]!.get(KEY)).value;
  });
  return { failures, sums, total };
}

export function testBusyKey(from: number, to: number): void {
  for (let seed = from; seed < to; seed += 1) {
    const drawn = drawBusyKey(seed);
    test.serial(
      `seed ${seed}: ${drawn.callers} callers increment one key exactly once each beside ${drawn.fault}`,
      async (t) => {
        const { failures, sums, total } = await runBusyKey(drawn);
        t.deepEqual(failures.slice(0, 3), []);
        t.is(new Set(sums).size, sums.length);
        t.is(total, sums.length);
      },
    );
  }
}
