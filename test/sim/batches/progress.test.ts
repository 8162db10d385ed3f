/** Batches with the default timeout, against simulated nodes. */
import test from 'ava';
import { Ring } from '../../../src/core/placement/ring.js';
import { planOfScenario } from '../scenarios/scenario-plan.js';
import { SdkSimulation } from '../updates/sdk-simulation.js';

const ROWS = Array.from({ length: 600 }, (_, value) => ({ key: `row/${value}`, value }));

test('putMany sends entries again that the nodes refused because they expired during a pause', (t) =>
  new SdkSimulation().run(async (world) => {
    const client = await world.connect(() => 200);
    const batch = client.putMany(ROWS);
    await world.sleep(500);
    for (const node of world.cluster.nodes) node.pause();
    await world.sleep(3_800);
    for (const node of world.cluster.nodes) node.resume();
    t.is((await batch).find(({ ok }) => !ok)?.error, undefined);
    await client.close();
  }));

test('putMany writes the keys that still have a majority after two of five nodes have stopped', (t) => {
  const nodes = ['n1', 'n2', 'n3', 'n4', 'n5'];
  const ring = new Ring({ nodes, replicas: 3 });
  const hasMajority = (key: string): boolean => ring.replicasOf(key).filter((name) => name < 'n4').length >= 2;
  // The first 256 keys without a majority come early enough to fill the batch's calls in flight.
  const keys = Array.from({ length: 3_000 }, (_, index) => `row/${index}`);
  const [good, bad] = [keys.filter(hasMajority), keys.filter((key) => !hasMajority(key))];
  const rows = bad.slice(0, 350).flatMap((key, value) => [
    { key, value },
    { key: good[value]!, value },
  ]);
  return new SdkSimulation(1, 'PC/EC', planOfScenario('PC/EC', nodes, 3)).run(async (world) => {
    const client = await world.connect();
    for (const name of ['n4', 'n5']) await world.stop(name);
    const startedMs = world.clock.monotonicMs();
    const entries = await client.putMany(rows, { allSettled: true });
    t.is(entries.find(({ key, ok }) => !ok && hasMajority(key))?.error, undefined);
    const tookMs = world.clock.monotonicMs() - startedMs;
    t.true(tookMs < 15_000, `${tookMs} ms`);
    await client.close();
  });
});
