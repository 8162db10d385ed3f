import test from 'ava';
import { SECOND_CLUSTER_CHECKS } from './second-cluster-checks.js';

const SEEDS = Number(process.env['SECOND_CLUSTER_SEEDS'] ?? 4);

for (const [name, check] of Object.entries(SECOND_CLUSTER_CHECKS)) {
  test(name, (t) => {
    for (let seed = 1; seed <= SEEDS; seed += 1) t.notThrows(() => check(seed), `seed ${seed}`);
  });
}
