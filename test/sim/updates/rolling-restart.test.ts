/** Nodes restart one after another under load. Each stops as soon as the previous one is ready. */
import test, { type ExecutionContext } from 'ava';
import { RestartLoad } from '../../integration/faults/restart-load.js';
import type { Plan } from '../plan/plan.js';
import { SdkSimulation } from './sdk-simulation.js';

const THREE = ['n1', 'n2', 'n3'];
const FIVE = [...THREE, 'n4', 'n5'];
const NETWORK = { delayMs: 2, drop: 0, duplicate: 0, lostWithLink: 0.5, ordered: true, byKey: false };

function roll(t: ExecutionContext, seed: number, order: readonly string[], plan: Partial<Plan>): Promise<void> {
  return new SdkSimulation(seed, 'PC/EC', { network: NETWORK, ...plan }).run(async (simulation) => {
    const load = new RestartLoad(await simulation.connect(), 2, () => simulation.sleep(30));
    await simulation.until(() => load.hasBegun);
    for (const name of order) {
      await simulation.stop(name);
      await simulation.sleep(100);
      await simulation.start(name);
    }
    await load.stop();
    t.deepEqual(load.failures, []);
  });
}

test('no call fails while three nodes restart twice', (t) => roll(t, 2, [...THREE, ...THREE], {}));

test('no call fails while five nodes with three replicas restart', (t) => roll(t, 1, FIVE, { nodes: FIVE }));
