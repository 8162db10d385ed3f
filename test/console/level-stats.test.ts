import test from 'ava';
import { LevelStats } from '../../src/console/level-stats.js';
import { receiptOf } from './scripted-cluster.js';

test('the ten-second summary excludes samples from before a long pause', (t) => {
  const stats = new LevelStats();
  stats.answered('n1', 'QUORUM', receiptOf(), 500);
  stats.closeSecond(1_000);
  t.like(stats.summary(1_100), { seconds: 1, levels: { QUORUM: { answered: 1, p50: 500 } } });
  stats.answered('n1', 'QUORUM', receiptOf(), 5);
  stats.closeSecond(3_600_000);
  t.like(stats.summary(3_600_100), { seconds: 1, levels: { QUORUM: { answered: 1, p50: 5 } } });
});
