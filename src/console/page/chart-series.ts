/** Converts per-second statistics to chart series, leaving gaps for unmeasured periods. */
import type { Level } from '../../core/level.js';
import type { LevelMetrics, ChartSample } from '../api.js';

/** Samples are about one second apart. An interval longer than this means that measurement was paused. */
const GAP_THRESHOLD_MS = 2_500;

type Column = (number | null)[];

/** Returns timestamps in Unix seconds, and one column per level and metric. Missing values are null. */
export function columnsOf(
  seconds: readonly ChartSample[],
  levels: readonly Level[],
  reads: readonly ((figures: LevelMetrics) => number | undefined)[],
  select: (second: ChartSample) => ChartSample['levels'] | undefined = (second) => second.levels,
): { readonly times: number[]; readonly columns: Column[] } {
  const rows = seconds.flatMap((second, index) => {
    const before = seconds[index - 1];
    // Insert an empty sample to break the line at a gap.
    const isAfterGap = before !== undefined && second.atMs - before.atMs > GAP_THRESHOLD_MS;
    const row = { atMs: second.atMs, levels: select(second) };
    return isAfterGap ? [{ atMs: before.atMs + 1, levels: undefined }, row] : [row];
  });
  return {
    times: rows.map(({ atMs }) => atMs / 1_000),
    columns: levels.flatMap((level) =>
      reads.map((read) => rows.map(({ levels: figures }) => (figures && read(figures[level])) ?? null)),
    ),
  };
}

/** Returns the indexes of values without neighbours. No line reaches them, so they are drawn as points. */
export function isolatedPoints(column: ArrayLike<number | null | undefined>): number[] {
  const isThere = (index: number): boolean => typeof column[index] === 'number';
  return Array.from(column, (_, index) => index).filter(
    (index) => isThere(index) && !isThere(index - 1) && !isThere(index + 1),
  );
}

/** Returns the share of stale reads, or undefined if no read was checked or some could not be. */
export function staleShareOf({ stale, staleShare, reads, unverified = 0 }: LevelMetrics): number | undefined {
  return reads === 0 || unverified > 0 ? undefined : (staleShare ?? stale / reads);
}
