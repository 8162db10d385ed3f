/** A title, and whether the column holds numbers. */
export type Column = readonly [title: string, isNumber: boolean];

/** Formats a Markdown table with padded columns, so that it is also readable in a terminal. */
export function alignedTable(columns: readonly Column[], rows: readonly (readonly string[])[]): string[] {
  const cells = rows.map((row) => row.map((cell) => cell.replaceAll('|', '\\|')));
  const widths = columns.map(([title], at) => Math.max(3, title.length, ...cells.map((row) => row[at]!.length)));
  const padded = (text: string, at: number): string =>
    columns[at]![1] ? text.padStart(widths[at]!) : text.padEnd(widths[at]!);
  const line = (row: readonly string[]): string => `| ${row.map(padded).join(' | ')} |`;
  const rule = columns.map(([, isNumber], at) =>
    isNumber ? `${'-'.repeat(widths[at]! - 1)}:` : '-'.repeat(widths[at]!),
  );
  return [line(columns.map(([title]) => title)), line(rule), ...cells.map(line)];
}
