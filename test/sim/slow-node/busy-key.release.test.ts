import { testBusyKey } from './busy-key.js';

testBusyKey(16, 80);
