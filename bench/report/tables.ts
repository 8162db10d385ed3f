/** Formats the benchmark report as terminal text or as Markdown. */
import Table from 'cli-table3';
import { alignedTable } from '../text/aligned-table.js';
import { COLUMNS, headingOf, targetLines, rowsOf, type Report } from './report.js';

export function terminalText(report: Report): string {
  const table = new Table({
    head: COLUMNS.map(([title]) => title),
    colAligns: COLUMNS.map(([, isNumber]) => (isNumber ? 'right' : 'left')),
    style: { head: [], border: [], compact: true, 'padding-left': 1, 'padding-right': 1 },
  });
  table.push(...rowsOf(report));
  const cases = report.results.length > 0 ? [table.toString(), '', ...targetLines(report.marks)] : [];
  return [...headingOf(report), '', ...cases, ...notes(report)].join('\n');
}

export function markdownText(report: Report): string {
  const table = alignedTable(COLUMNS, rowsOf(report));
  const list = (lines: readonly string[]): string[] => lines.map((text) => `- ${text}`);
  const parts = [list(headingOf(report)), table, list(targetLines(report.marks)), list(notes(report))];
  return `${parts
    .filter((lines) => lines.length > 0)
    .map((lines) => lines.join('\n'))
    .join('\n\n')}\n`;
}

function notes({ warnings, failures, leftOut, results }: Report): string[] {
  const lines = failures.map(
    ({ valueBytes, concurrency, reason }) => `FAILED  ${valueBytes} B, ${concurrency} in flight: ${reason}`,
  );
  lines.push(...warnings);
  if (leftOut.length > 0) lines.push(`Skipped ${leftOut.length} cases that would have too many bytes in flight.`);
  if (results.some(({ workload }) => workload === 'ycsb-f')) {
    lines.push('ycsb-f: half of its operations are a get and then a put, each pair counted once.');
  }
  return lines;
}
