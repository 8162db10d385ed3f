import test from 'ava';
import { supportedPolicies, assertScenarioSupported } from '../../../chaos/run/engines.js';
import { runScenario } from '../../../chaos/run/run-scenario.js';
import { shippedScenarios } from '../../../chaos/scenario/load.js';
import { POLICIES } from '../../../src/core/policy.js';

test('policiesOn selects only the policies that the engine supports', (t) => {
  t.deepEqual(supportedPolicies(undefined), POLICIES);
  t.deepEqual(supportedPolicies('cassandra'), ['PC/EC', 'PA/EL']);
  t.throws(() => supportedPolicies('cassandra', ['PC/EL']), {
    message: /does not support PC\/EL\. Use PA\/EL or PC\/EC/,
  });
});

test('scenarios that Cassandra does not support are rejected, naming the unsupported action', async (t) => {
  const scenarios = new Map((await shippedScenarios()).map((scenario) => [scenario.name, scenario]));
  const refused = [...scenarios.values()].filter((scenario) => {
    assertScenarioSupported('fulcrum', scenario);
    try {
      assertScenarioSupported('cassandra', scenario);
      return false;
    } catch {
      return true;
    }
  });
  const names = refused.map(({ name }) => name).sort();
  t.deepEqual(names, [
    'bank',
    'bridge',
    'clock-ahead',
    'come-and-go',
    'flipped-bits',
    'full-disk',
    'mixed-levels',
    'old-disk',
    'policy-change',
    'power-cut',
    'slow-disk',
    'stutter',
    'wrong-clock',
    'zone-outage',
  ]);
  const run = runScenario(scenarios.get('power-cut')!, { engine: 'cassandra', policy: 'PC/EC', seed: 1 });
  await t.throwsAsync(run, { code: 'INVALID_ARGUMENT', message: /uses power-cut/ });
  t.throws(() => assertScenarioSupported('cassandra', scenarios.get('flipped-bits')!), { message: /uses flip-bits/ });
  t.throws(() => assertScenarioSupported('cassandra', scenarios.get('full-disk')!), { message: /uses full-disk/ });
  t.throws(() => assertScenarioSupported('cassandra', scenarios.get('bridge')!), { message: /needs 5 nodes/ });
});
