import { testBusyKey } from './busy-key.js';

// A stutter, a wrong verdict and a freeze. busy-key.release.test.ts has every fault.
testBusyKey(13, 16);
