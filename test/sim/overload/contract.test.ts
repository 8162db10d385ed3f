/** A sample of generated traffic. matrix.release.test.ts runs more seeds. */
import { testLastingOverload, testSharedCores, testWorkThatFits } from './contract.js';

for (const seed of [4, 8, 16, 30]) testWorkThatFits(seed);
for (const seed of [5, 9, 13, 14]) testLastingOverload(seed);
testSharedCores(3);
