import test from 'ava';
import { ENABLING_CHECKS } from './enabling-checks.js';

const SEEDS = 2;

for (const [name, check] of Object.entries(ENABLING_CHECKS)) {
  test(name, (t) => {
    for (let seed = 1; seed <= SEEDS; seed += 1) t.notThrows(() => check(seed), `seed ${seed}`);
  });
}
