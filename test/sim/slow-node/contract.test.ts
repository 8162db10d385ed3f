/** One generated case for each fault. matrix.release.test.ts runs more seeds. */
import { testSlowNode } from './contract.js';
import { FAULTS } from './slow-case.js';

for (let seed = 1; seed <= Object.keys(FAULTS).length; seed += 1) testSlowNode(seed, { hotWriters: 0 });
// The delays of this CPU are so short that some heartbeats measure no lag.
testSlowNode(144);
// Without the history of rule 14b, some of these writes end unknown.
testSlowNode(1, {
  fault: 'stutter',
  nodes: 3,
  replicas: 3,
  clients: 8,
  isPlain: false,
  hotWriters: 64,
  hotCall: 'puts',
});
