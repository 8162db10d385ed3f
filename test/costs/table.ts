/** Reads, writes and compares the table in docs/internals/costs.md, which is the only record of the expected counts. */
import { readFileSync, writeFileSync } from 'node:fs';
import { COLUMNS, countsOf, HEADINGS, type Counts } from './counts.js';

export const PAGE = 'docs/internals/costs.md';
const PAGE_URL = new URL(`../../../${PAGE}`, import.meta.url);
const TABLE = /^\| Call .*(?:\n\|.*)*/m;
const TEXT_COLUMNS = 2;

interface RowId {
  readonly name: string;
  readonly keys: string;
  readonly callers: number;
}

export type Row = RowId & Counts;

export function titleOf({ name, keys, callers }: RowId): string {
  return `${name}, ${keys} keys, ${callers} ${callers === 1 ? 'caller' : 'callers'}`;
}

export function findRow(rows: readonly Row[], id: RowId): Row | undefined {
  return rows.find((row) => titleOf(row) === titleOf(id));
}

export function readTable(): Row[] {
  const table = TABLE.exec(readFileSync(PAGE_URL, 'utf8'))?.[0];
  if (table === undefined) throw new Error(`${PAGE} has no table that starts with "| Call". Restore it from git.`);
  return table
    .split('\n')
    .slice(2)
    .map((line) => {
      const [, name = '', keys = '', callers, ...cells] = line.split('|').map((cell) => cell.trim());
      return { name, keys, callers: Number(callers), ...countsOf((_, index) => Number(cells[index])) };
    });
}

export function writeTable(rows: readonly Row[]): void {
  writeFileSync(PAGE_URL, readFileSync(PAGE_URL, 'utf8').replace(TABLE, formatTable(rows)));
}

/** Aligns the columns as oxfmt does. */
export function formatTable(rows: readonly Row[]): string {
  const head = ['Call', 'Keys', 'Callers', ...Object.values(HEADINGS)];
  const body = rows.map((row) =>
    [row.name, row.keys, row.callers, ...COLUMNS.map((column) => row[column])].map(String),
  );
  const widths = head.map((_, at) => Math.max(...[head, ...body].map((cells) => cells[at]!.length)));
  const rule = widths.map((width, at) => (at < TEXT_COLUMNS ? '' : ':').padStart(width, '-'));
  const pad = (cell: string, at: number): string =>
    at < TEXT_COLUMNS ? cell.padEnd(widths[at]!) : cell.padStart(widths[at]!);
  return [head, rule, ...body].map((cells) => `| ${cells.map(pad).join(' | ')} |`).join('\n');
}

/** Describes each count of `row` that differs from the table. */
export function differences(table: readonly Row[], row: Row): string[] {
  const known = findRow(table, row);
  if (known === undefined) return [`${titleOf(row)}: the table has no such row`];
  return COLUMNS.filter((column) => row[column] !== known[column]).map((column) => {
    const verb = row[column] > known[column] ? 'rose' : 'fell';
    return `${titleOf(row)}: "${HEADINGS[column]}" ${verb} from ${known[column]} to ${row[column]}`;
  });
}
