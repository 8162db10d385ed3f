/** Bursts of writes to an idle key whose replicas are distant or have restarted (docs/protocol.md rule 25). */
import test, { type ExecutionContext } from 'ava';
import type { ClientOptions } from '../../../src/client/calls/options.js';
import { SdkSimulation } from './sdk-simulation.js';

const WRITERS = 120;
/** Without zones, a node whose links get slower is set aside. */
const IN_ZONES = { zoning: { zones: { n1: 'a', n2: 'b', n3: 'c' }, isInitial: true } };

async function replicasOf(simulation: SdkSimulation): Promise<readonly string[]> {
  return (await (await simulation.connect()).get('hot', { level: 'ALL' })).receipt.replicas;
}

/** Delays every link of the nodes, and waits until their peers have measured the delay. */
function moveAway(simulation: SdkSimulation, nodes: readonly string[], roundTripMs: number): Promise<void> {
  const { options } = simulation.cluster.network;
  options.distanceMs = (from, to) => (nodes.includes(from) || nodes.includes(to) ? roundTripMs / 2 : 0);
  return simulation.sleep(15_000);
}

/** Checks that the primary applies every increment of a burst through all replicas, exactly once. */
async function checkBurst(
  t: ExecutionContext,
  simulation: SdkSimulation,
  replicas: readonly string[],
  options?: ClientOptions,
): Promise<void> {
  const clients = await Promise.all(replicas.map((node) => simulation.connectThrough(node, options)));
  const results = await Promise.all(Array.from({ length: WRITERS }, (_, at) => clients[at % 3]!.increment('hot')));
  t.deepEqual(
    results.map(({ value }) => value).sort((a, b) => a - b),
    results.map((_, at) => at + 1),
  );
  t.deepEqual(new Set(results.map(({ receipt }) => receipt.coordinator)), new Set([replicas[0]]));
}

for (const [title, from, to] of [
  ['the primary', 0, 1],
  ['another replica', 2, 3],
  ['every replica', 0, 3],
] as const) {
  for (const [roundTripMs, options] of [
    [40],
    [240],
    [320],
    [400, { timeoutMs: 15_000 }],
    [450, { timeoutMs: 15_000 }],
    [700, { attemptTimeoutMs: 5_000, timeoutMs: 15_000 }],
  ] as const) {
    test(`a burst succeeds with ${title} ${roundTripMs} ms away`, (t) =>
      new SdkSimulation(1, 'PC/EC', IN_ZONES).run(async (simulation) => {
        const replicas = await replicasOf(simulation);
        await moveAway(simulation, replicas.slice(from, to), roundTripMs);
        await checkBurst(t, simulation, replicas, options);
      }));
  }
}

test('a burst succeeds after the primary has restarted', (t) =>
  new SdkSimulation().run(async (simulation) => {
    const replicas = await replicasOf(simulation);
    const primary = simulation.cluster.node(replicas[0]!);
    primary.crash();
    await simulation.sleep(500);
    primary.start();
    await simulation.sleep(2_000);
    await checkBurst(t, simulation, replicas);
  }));

for (const [roundTripMs, timeoutMs] of [
  [400, 600],
  [600, 5_000],
  [1_500, 5_000],
] as const) {
  test(`a write with a timeout of ${timeoutMs} ms skips a primary that is ${roundTripMs} ms away`, (t) =>
    new SdkSimulation(1, 'PC/EC', IN_ZONES).run(async (simulation) => {
      const [primary, second, third] = await replicasOf(simulation);
      await moveAway(simulation, [primary!], roundTripMs);
      const db = await simulation.connectThrough(third!);
      t.is((await db.put('hot', 1, { timeoutMs })).receipt.coordinator, second!);
    }));
}
