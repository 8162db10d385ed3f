/** A sample of generated traffic. matrix.release.test.ts runs more seeds. */
import { testLastingOverload, testSlowNodes, testWorkThatFits } from './contract.js';

for (const seed of [4, 8, 16, 30]) testWorkThatFits(seed);
for (const seed of [5, 9, 13, 14]) testLastingOverload(seed);
testSlowNodes(3, 'wait for their cores', 40);
testSlowNodes(7, 'have uneven round trips', 80);
