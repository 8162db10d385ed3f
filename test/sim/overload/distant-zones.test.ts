/** Distance and lock waits make calls slow without any overload, and must not be mistaken for it. */
import type { Client } from '../../../src/client/client.js';
import { NODES, scenario } from '../updates/contention-setup.js';
import type { SdkSimulation } from '../updates/sdk-simulation.js';
import { codesOf, Load, WORKLOADS, type Outcome } from './spike.js';

const distanceMs = (from: string, to: string): number => (from === to ? 0.5 : 100);

/** Puts the nodes 200 ms apart, and connects a client next to each. */
async function connectFarApart(simulation: SdkSimulation): Promise<Client[]> {
  simulation.cluster.network.options.distanceMs = distanceMs;
  await simulation.sleep(15_000);
  return Promise.all(NODES.map((place) => simulation.connect((_request, _direction, node) => distanceMs(place, node))));
}

function meanMs(outcomes: readonly Outcome[]): number {
  return outcomes.reduce((sum, { startedMs, endedMs }) => sum + endedMs - startedMs, 0) / outcomes.length;
}

for (const workload of ['inserts', 'commits'] as const)
  scenario(`256 callers of ${workload} in distant zones are as fast as a few`, async (t, simulation) => {
    const [client] = await connectFarApart(simulation);
    const load = new Load(simulation, [client!], WORKLOADS[workload]);
    const few = await load.closedLoop(16, 10_000);
    const many = await load.closedLoop(256, 4_000);
    t.deepEqual(codesOf(many), ['ok']);
    t.true(meanMs(many) < 1.05 * meanMs(few), `${meanMs(many)} ms and ${meanMs(few)} ms`);
  });

scenario('increments that wait for the locks of distant transactions never end unknown', async (t, simulation) => {
  const clients = await connectFarApart(simulation);
  await clients[0]!.atomic().put('a', 0).put('b', 0).commit({ timeoutMs: 20_000 });
  const callers = (call: (client: Client) => Promise<unknown>): Promise<Outcome[]> =>
    new Load(simulation, clients, (client) =>
      simulation.sleep(200 * simulation.random.unit()).then(() => call(client)),
    ).closedLoop(12, 60_000);
  const [increments, commits] = await Promise.all([
    callers((client) => client.increment('a')),
    callers((client) => client.atomic().increment('a').increment('b').commit()),
  ]);
  const count = (outcomes: readonly Outcome[]): number => outcomes.filter(({ code }) => code === 'ok').length;
  t.log(count(increments), increments.length, count(commits), commits.length);
  t.false(codesOf([...increments, ...commits]).includes('OUTCOME_UNKNOWN'));
  t.is((await clients[0]!.get('a', { timeoutMs: 20_000 })).value, count(increments) + count(commits));
});
