/** Formats a comparison as Markdown that is also readable in a terminal. */
import { alignedTable, type Column } from '../text/aligned-table.js';
import { errorCounts, machineLine, micros, milliseconds, thousands } from '../text/number-format.js';
import type { Comparison } from './compare.js';
import { targetLine } from './comparison-targets.js';
import type { ComparedRow } from './comparison.js';

const FIGURES = ['in flight', 'ops/s', 'p50 ms', 'p99 ms', 'client µs/op', 'servers µs/op'];

/** `about` holds the introductory lines that a benchmark adds to the standard report. */
export function comparisonLines(comparison: Comparison, { about }: { readonly about: readonly string[] }): string[] {
  const rows = [...comparison.rows].sort(
    (a, b) => a.concurrency - b.concurrency || groupOf(a).localeCompare(groupOf(b)),
  );
  return [...conditionLines(comparison, about), '', ...rowTable(rows), '', ...targetLines(comparison)];
}

/** Lists the machine, the method, and any warnings and failures. */
export function conditionLines(
  { machine, options, rows, failures, warnings }: Comparison,
  about: readonly string[],
): string[] {
  const { seconds, rounds, warmup, keys } = options;
  return bullets([
    machineLine(machine),
    ...about,
    ...(rows.length === 0
      ? []
      : [
          `Results are medians of ${rounds} interleaved rounds of ${seconds} s, after a ${warmup} s warm-up per store; ${thousands(keys)} keys, values of 100 bytes.`,
        ]),
    ...warnings,
    ...failures.map(({ side, reason }) => `FAILED: ${side}: ${reason}`),
  ]);
}

export function rowTable<Row extends ComparedRow>(
  rows: readonly Row[],
  extras: readonly (readonly [title: string, cell: (row: Row) => string])[] = [],
): string[] {
  const columns: Column[] = [
    ['store', false],
    ['call', false],
    ...FIGURES.map((title) => [title, true] as const),
    ...extras.map(([title]) => [title, false] as const),
    ['errors', false],
  ];
  const cells = rows.map((row) => [
    row.side,
    row.call,
    String(row.concurrency),
    thousands(row.opsPerSecond),
    milliseconds(row.p50Ms),
    milliseconds(row.p99Ms),
    micros(row.clientMicros),
    micros(row.serverMicros),
    ...extras.map(([, cell]) => cell(row)),
    errorCounts(row.errors).join(', '),
  ]);
  return alignedTable(columns, cells);
}

export function targetLines({ marks }: Comparison): string[] {
  return bullets(marks.map(targetLine));
}

function bullets(lines: readonly string[]): string[] {
  return lines.map((text) => `- ${text}`);
}

/** Sort key that lists puts before gets. */
function groupOf({ call }: ComparedRow): string {
  return call.startsWith('put') ? 'a' : 'b';
}
