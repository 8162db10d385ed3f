/** Finds the delimiter and the header row of a CSV or TSV file. The header is the first row that names the key column. */
import { parse, type Options } from 'csv-parse/sync';
import { invalidArgument } from '../../core/errors.js';
import { quoted, quotedList, type ReadOptions } from './records.js';

interface Header {
  /** The parser options that fit the file. Cells are read as Latin-1, which preserves invalid UTF-8 for checking. */
  readonly dialect: Options;
  /** The number of rows above the header. */
  readonly index: number;
  /** The trimmed cells of the header row. */
  readonly names: readonly string[];
}

const DELIMITERS = [',', ';', '\t', '|'];
const HEADER_ROWS_MAX = 100;

export function findHeader(head: Buffer, { key, format }: ReadOptions): Header {
  const rows = (format === 'tsv' ? ['\t'] : DELIMITERS)
    .flatMap((delimiter) => firstRows(head, delimiter))
    .sort((a, b) => a.index - b.index || b.names.length - a.names.length);
  const wanted = key === undefined ? ['key', 'value'] : [key];
  const candidates = rows.filter(({ names }) => wanted.every((name) => columnOf(names, name) >= 0));
  // A title can consist of the key column's name alone, so a row with more names takes precedence.
  const header = candidates.find((row) => widthOf(row) > 1) ?? candidates[0];
  if (header !== undefined) return header;
  const widest = rows.reduce<Header | undefined>((a, b) => (widthOf(b) > widthOf(a) ? b : a), undefined);
  const seen = widest === undefined ? '' : ` Its columns seem to be ${quotedList(widest.names)}.`;
  const problem = `The input was read as CSV, but has no header row with ${wanted.map(quoted).join(' and ')}.`;
  throw invalidArgument(`${problem}${seen} Add a header row, or name the key column with --key.`);
}

/** Returns the index of a column, or -1. An exact match takes precedence over one that differs in case. */
export function columnOf(names: readonly string[], name: string): number {
  const exact = names.indexOf(name);
  const folded = (text: string): string => text.normalize().toLowerCase();
  return exact >= 0 ? exact : names.findIndex((each) => folded(each) === folded(name));
}

function widthOf(row: Header | undefined): number {
  return row?.names.filter((name) => name !== '').length ?? 0;
}

/** In a file with the header `id, name`, the space is part of the delimiter. */
function hasSpaceAfterDelimiters(cells: readonly string[]): boolean {
  return cells.length > 1 && cells.slice(1).every((cell) => cell.startsWith(' '));
}

function firstRows(head: Buffer, delimiter: string): Header[] {
  const dialect: Options = {
    delimiter,
    encoding: 'latin1',
    record_delimiter: ['\r\n', '\n', '\r'],
    relax_column_count: true,
    // Most programs write TSV without quoting, so a cell may contain quotes.
    relax_quotes: delimiter === '\t',
  };
  // The head may end inside a quoted cell. The reader reports real syntax errors, with their line.
  const rows = parse(head, { ...dialect, relax_quotes: true, skip_records_with_error: true, to: HEADER_ROWS_MAX });
  return rows.map((cells, index) => ({
    dialect: hasSpaceAfterDelimiters(cells) ? { ...dialect, delimiter: [`${delimiter} `, delimiter] } : dialect,
    index,
    names: cells.map((cell) => Buffer.from(cell, 'latin1').toString().trim()),
  }));
}
