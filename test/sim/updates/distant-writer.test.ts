/** A key whose window passes every operation ID of a distant client still takes that client's writes (rule 25d). */
import test from 'ava';
import type { FulcrumError } from '../../../src/index.js';
import { SdkSimulation } from './sdk-simulation.js';

const DELAY_MS = 20;
const CALLS = 10;

for (const [policy, level] of [
  ['PC/EC', 'ONE'],
  ['PA/EL', 'QUORUM'],
] as const)
  test(`${policy}: a distant client increments a key that gets 100 puts per second at ${level}`, (t) =>
    new SdkSimulation(1, policy).run(async (simulation) => {
      const [near, distant] = [await simulation.connect(), await simulation.connect(() => DELAY_MS)];
      const stop = new AbortController();
      const puts = (async () => {
        for (; !stop.signal.aborted; await simulation.sleep(10))
          void near.put('k', 1, { level }).catch(() => undefined);
      })();
      const failures: string[] = [];
      for (let call = 0; call < CALLS; call += 1)
        await distant.increment('k').catch((error: unknown) => failures.push((error as FulcrumError).code));
      stop.abort();
      await puts;
      t.deepEqual(failures, []);
    }));
