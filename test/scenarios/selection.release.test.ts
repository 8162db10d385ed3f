/** Runs a few scenarios on real processes. `npm run chaos:soak` runs all scenarios. */
import test from 'ava';
import { runScenario } from '../../chaos/run/run-scenario.js';
import { scaleToDuration } from '../../chaos/scenario/scenario.js';
import { findScenario } from '../../chaos/scenario/load.js';
import type { Policy } from '../../src/core/policy.js';
import { pacedByProgress, SUCCESSES_MIN } from './paced-by-progress.js';

const SELECTION: readonly { readonly name: string; readonly policy: Policy; readonly seconds: number }[] = [
  { name: 'split-brain', policy: 'PC/EC', seconds: 8 },
  { name: 'split-brain', policy: 'PA/EL', seconds: 8 },
  { name: 'clock-ahead', policy: 'PC/EC', seconds: 8 },
  { name: 'wrong-clock', policy: 'PC/EC', seconds: 12 },
  { name: 'power-cut', policy: 'PC/EC', seconds: 10 },
  { name: 'zone-outage', policy: 'PC/EC', seconds: 8 },
  { name: 'bank', policy: 'PC/EC', seconds: 14 },
  { name: 'stutter', policy: 'PC/EC', seconds: 15 },
];

for (const { name, policy, seconds } of SELECTION) {
  test.serial(`${name} under ${policy}: all guarantees hold`, async (t) => {
    t.timeout(300_000);
    const scenario = scaleToDuration(await findScenario(name), seconds);
    const { result, spans, history } = await runScenario(scenario, {
      policy,
      seed: 7,
      pauseMs: 20,
      watcher: pacedByProgress(),
    });
    const broken = result.verdicts.flatMap(({ checker, violations }) =>
      violations.slice(0, 2).map(({ key, explanation }) => `${checker}: ${key}: ${explanation}`),
    );
    t.deepEqual(broken, []);
    t.is(result.verdict, 'valid');
    t.true(result.outcomes.ok >= SUCCESSES_MIN, `${result.outcomes.ok} of ${history.length} events`);
    t.deepEqual(
      spans.filter(({ confirmedMs }) => confirmedMs === undefined),
      [],
    );
    t.is(spans.length, scenario.steps.length);
  });
}
