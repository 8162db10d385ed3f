import test from 'ava';
import type { LevelMetrics, ChartSample } from '../../src/console/api.js';
import { LevelStats } from '../../src/console/level-stats.js';
import { columnsOf, isolatedPoints } from '../../src/console/page/chart-series.js';
import { receiptOf } from './scripted-cluster.js';

const p50 = (figures: LevelMetrics): number | undefined => figures.p50;

/** Builds one second of statistics, with a single QUORUM response if `latencyMs` is given. */
function second(atMs: number, latencyMs?: number): ChartSample {
  const stats = new LevelStats();
  if (latencyMs !== undefined) stats.answered('n1', 'QUORUM', receiptOf(), latencyMs);
  return stats.closeSecond(atMs);
}

test('a pause in measurement leaves a gap in the chart', (t) => {
  const seconds = [second(1_000, 5), second(2_100, 6), second(60_000, 7), second(61_000, 8)];
  const { times, columns } = columnsOf(seconds, ['QUORUM'], [p50]);
  t.deepEqual(times, [1, 2.1, 2.101, 60, 61]);
  t.deepEqual(columns, [[5, 6, null, 7, 8]]);
});

test('a chart series has a null value for a second without responses at its consistency level', (t) => {
  const seconds = [second(1_000, 5), second(2_000), second(3_000, 6)];
  t.deepEqual(columnsOf(seconds, ['ONE', 'QUORUM'], [p50]).columns, [
    [null, null, null],
    [5, null, 6],
  ]);
});

test('a chart value with a gap on both sides is drawn as a point', (t) => {
  t.deepEqual(isolatedPoints([5, null, 6, 7, null, 8]), [0, 5]);
  t.deepEqual(isolatedPoints([]), []);
});
