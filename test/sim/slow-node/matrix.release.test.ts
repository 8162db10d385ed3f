import { testSlowNode } from './contract.js';

for (let seed = 101; seed <= 180; seed += 1) testSlowNode(seed);
