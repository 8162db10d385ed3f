import test from 'ava';
import { checkBallotsAfterClockRollback, checkBallotsAcrossProcesses } from './cluster/ballot-uniqueness.js';
import { expectedOf, runScenario } from './scenarios/scenario.js';
import { SINGLE_KEY_SCENARIOS } from './scenarios/scenarios.js';

for (const { name, title, text } of SINGLE_KEY_SCENARIOS) {
  test(`${name}: ${title}`, (t) => {
    t.is(runScenario(text), expectedOf(text));
  });
}

test('D10: two processes with the same node id never generate the same ballot', (t) => {
  t.is(checkBallotsAcrossProcesses(), undefined);
});

test('D10: no ballot is reused after the clock moves backwards', (t) => {
  t.is(checkBallotsAfterClockRollback(), undefined);
});
