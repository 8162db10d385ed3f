/** Delays for which no node may be set aside, because another coordinator would be no faster. */
import test from 'ava';
import type { Client } from '../../../src/client/client.js';
import type { CostlySimulation } from '../overload/costly-simulation.js';
import { Prng } from '../plan/prng.js';
import { createSimulation, stutter } from './slow-case.js';

const RUN_MS = 4_000;

interface Run {
  readonly rate: number;
  /** The share of the time for which some node was set aside. */
  readonly slowShare: number;
}

/** Runs 64 callers in a closed loop. A failed call fails the test. */
async function closedLoop(
  simulation: CostlySimulation,
  call: (db: Client, count: number) => Promise<unknown>,
  disturb = (): void => undefined,
): Promise<Run> {
  let [calls, slowMs] = [0, 0];
  await simulation.run(async () => {
    const db = await simulation.connect();
    await simulation.sleep(1_000);
    disturb();
    const endMs = simulation.clock.monotonicMs() + RUN_MS;
    const isRunning = (): boolean => simulation.clock.monotonicMs() < endMs;
    const callers = Array.from({ length: 64 }, async () => {
      while (isRunning()) await call(db, (calls += 1));
    });
    for (; isRunning(); await simulation.sleep(10))
      if (simulation.cluster.nodes.some(({ slowNode }) => slowNode)) slowMs += 10;
    await Promise.all(callers);
  });
  return { rate: calls / RUN_MS, slowShare: slowMs / RUN_MS };
}

const mixed = (db: Client, count: number): Promise<unknown> =>
  count % 3 === 0 ? db.put(`k/${count % 1_009}`, count) : db.get(`k/${count % 1_009}`);

/** Takes each node's core away at random times, as another program on all their machines would. */
function hog(simulation: CostlySimulation, seed: number): void {
  const meanMs = new Prng(seed, 'hog').between(5, 40);
  for (const node of simulation.cluster.nodes) {
    const random = new Prng(seed, `hog ${node.name}`);
    const flip = (isStopped: boolean): void => {
      node.setStopped(isStopped);
      simulation.clock.setTimer(random.around(meanMs), () => flip(!isStopped));
    };
    flip(true);
  }
}

for (const [seed, nodes] of [
  [1, 3],
  [2, 3],
  [3, 5],
  [4, 3],
] as const)
  test(`seed ${seed}: beside a CPU hog, ${nodes} nodes keep the rate of nodes that set none aside`, async (t) => {
    const rateAt = async (mayJudge: boolean): Promise<number> => {
      const simulation = createSimulation({ seed, nodes, replicas: 3 });
      if (!mayJudge) simulation.cluster.network.options.forgedVote = () => 'no member';
      return (await closedLoop(simulation, mixed, () => hog(simulation, seed))).rate;
    };
    const ratio = (await rateAt(true)) / (await rateAt(false));
    t.true(ratio >= 0.95, `the ratio is ${ratio}`);
  });

test('a primary that is saturated by a hot key is not slow', async (t) => {
  const simulation = createSimulation({ seed: 1, nodes: 3, replicas: 3 });
  simulation.slowdown = 3;
  t.is((await closedLoop(simulation, (db, count) => db.put('hot', count))).slowShare, 0);
});

test('no node is slow while all are, in different ways', async (t) => {
  const simulation = createSimulation({ seed: 1, nodes: 3, replicas: 3 });
  const run = await closedLoop(simulation, mixed, () => {
    for (const { disk } of simulation.cluster.nodes) disk.speed.writeMs = 30;
    simulation.cluster.network.options.distanceMs = () => 20;
  });
  t.is(run.slowShare, 0);
});

test('no node is slow because of one slow link between two nodes', async (t) => {
  const simulation = createSimulation({ seed: 1, nodes: 3, replicas: 3 });
  const run = await closedLoop(simulation, mixed, () => {
    simulation.cluster.network.options.distanceMs = (from, to) => (from !== 'n3' && to !== 'n3' ? 100 : 0);
  });
  t.is(run.slowShare, 0);
});

test('a distant zone is not slow, but a node that is slower than the rest of its zone is', async (t) => {
  const zones = { n1: 'eu', n2: 'eu', n3: 'eu', n4: 'us', n5: 'us', n6: 'ap' };
  const simulation = createSimulation({ seed: 1, nodes: 6, replicas: 3 }, { zoning: { zones, isInitial: true } });
  const { options } = simulation.cluster.network;
  const zoneOf = (node: string): string => zones[node as keyof typeof zones];
  const distanceMs = (from: string, to: string): number =>
    zoneOf(from) === zoneOf(to) ? 0 : from === 'n6' || to === 'n6' ? 90 : 10;
  options.distanceMs = distanceMs;
  await simulation.run(() => simulation.sleep(3_000));
  t.is((await closedLoop(simulation, mixed)).slowShare, 0);
  options.distanceMs = (from, to) => distanceMs(from, to) + (from === 'n4' || to === 'n4' ? 50 : 0);
  await simulation.run(() => simulation.sleep(10_000));
  t.deepEqual(simulation.cluster.node('n1').slowNode, { node: 'n4', cause: 'network' });
});

test('no node is set aside with two replicas', async (t) => {
  const simulation = createSimulation({ seed: 1, nodes: 5, replicas: 2 });
  t.is((await closedLoop(simulation, mixed, () => void stutter(simulation, 'n1', 180, 20))).slowShare, 0);
});
