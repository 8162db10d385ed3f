/** SDK clients write one key from different distances (docs/protocol.md rule 25). */
import test from 'ava';
import { SdkSimulation } from './sdk-simulation.js';

for (const [name, historyEntriesMax, attempts] of [
  ['with its history', undefined, 1],
  ['without a history', 0, 3],
] as const)
  test(`a distant client can write a key whose window is overwritten while its request is in flight, ${name}`, async (t) => {
    await new SdkSimulation(1, 'PC/EC', { historyEntriesMax }).run(async (simulation) => {
      const [near, far] = [await simulation.connect(), await simulation.connect(() => 25)];
      const state = { isDone: false };
      const writers = Array.from({ length: 8 }, async () => {
        while (!state.isDone) await near.put('hot', 'near');
      });
      await simulation.sleep(30);
      await t.notThrowsAsync(far.put('hot', 'far'));
      state.isDone = true;
      await Promise.all(writers);
      t.is(far.metrics().attempts, attempts);
    });
  });
