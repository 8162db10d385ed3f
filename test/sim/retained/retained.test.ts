import test from 'ava';
import { RETAINED_CHECKS } from './retained-checks.js';

for (const [title, check] of Object.entries(RETAINED_CHECKS)) test(title, (t) => t.notThrows(check));
