import test from 'ava';
import { expectedOf, runScenario } from './scenarios/scenario.js';
import { TRANSACTION_SCENARIOS } from './scenarios/scenarios.js';

for (const { name, title, text } of TRANSACTION_SCENARIOS) {
  test(`${name}: ${title}`, (t) => {
    t.is(runScenario(text), expectedOf(text));
  });
}
