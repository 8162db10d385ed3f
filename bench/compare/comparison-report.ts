/** Formats a comparison as Markdown that is also readable in a terminal. */
import { alignedTable, type Column } from '../text/aligned-table.js';
import { errorCounts, machineLine, micros, milliseconds, thousands } from '../text/number-format.js';
import type { Comparison } from './compare.js';
import { targetLine } from './comparison-targets.js';
import type { ComparedRow } from './comparison.js';

/** Introductory lines and an optional table column that a benchmark adds to the standard comparison report. */
interface ReportExtras {
  readonly about: readonly string[];
  /** An extra table column. */
  readonly column?: readonly [title: string, cell: (row: ComparedRow) => string];
}

const FIGURES = ['in flight', 'ops/s', 'p50 ms', 'p99 ms', 'client µs/op', 'servers µs/op'];

export function comparisonLines(comparison: Comparison, { about, column }: ReportExtras): string[] {
  const { machine, options, rows, failures, marks, warnings } = comparison;
  const columns: Column[] = [
    ['store', false],
    ['call', false],
    ...FIGURES.map((title) => [title, true] as const),
    ...(column === undefined ? [] : [[column[0], false] as const]),
    ['errors', false],
  ];
  const sorted = [...rows].sort((a, b) => a.concurrency - b.concurrency || groupOf(a).localeCompare(groupOf(b)));
  const cells = sorted.map((row) => [
    row.side,
    row.call,
    String(row.concurrency),
    thousands(row.opsPerSecond),
    milliseconds(row.p50Ms),
    milliseconds(row.p99Ms),
    micros(row.clientMicros),
    micros(row.serverMicros),
    ...(column === undefined ? [] : [column[1](row)]),
    errorCounts(row.errors).join(', '),
  ]);
  const { seconds, rounds, warmup, keys } = options;
  const list = [
    machineLine(machine),
    ...about,
    `Results are medians of ${rounds} interleaved rounds of ${seconds} s, after a ${warmup} s warm-up per store; ${thousands(keys)} keys, values of 100 bytes.`,
    ...warnings,
    ...failures.map(({ side, reason }) => `FAILED: ${side}: ${reason}`),
  ];
  const bullets = (lines: readonly string[]): string[] => lines.map((text) => `- ${text}`);
  return [...bullets(list), '', ...alignedTable(columns, cells), '', ...bullets(marks.map(targetLine))];
}

/** Sort key that lists puts before gets. */
function groupOf({ call }: ComparedRow): string {
  return call.startsWith('put') ? 'a' : 'b';
}
