/**
 * Finds the delimiter and the header row of a CSV or TSV file. The header is the first row that names the key column.
 */
import { parse, type Options } from 'csv-parse/sync';
import { invalidArgument } from '../../core/errors.js';
import { quoted, quotedList, type Quoting, type ReadOptions } from './records.js';

interface HeaderCandidate {
  /** The parser options that fit the file. Cells are read as Latin-1, so that offsets and escapes count bytes. */
  readonly dialect: Omit<Options, 'delimiter'> & { readonly delimiter: string[] };
  /** The number of rows above the header. */
  readonly index: number;
  /** The trimmed cells of the header row. */
  readonly names: readonly string[];
}

export interface Header extends HeaderCandidate {
  /** The index of the key column. */
  readonly keyAt: number;
}

const DELIMITERS = [',', ';', '\t', '|'];
const HEADER_ROWS_MAX = 100;

export function findHeader(head: Buffer, options: ReadOptions): Header {
  const { key, format, quoting, headerRow } = options;
  const rows = (format === 'tsv' ? ['\t'] : DELIMITERS)
    .flatMap((delimiter) => firstRows(head, delimiter, quoting))
    .filter(({ index }) => headerRow === undefined || index === headerRow - 1)
    .sort((a, b) => a.index - b.index || b.names.length - a.names.length);
  const wanted = key === undefined ? ['key', 'value'] : [key];
  const candidates = rows.filter(({ names }) => wanted.every((name) => columnOf(withDefaultNames(names), name) >= 0));
  // Prefer a row with several column names, because a row with only the key column's name may be a title above the
  // header.
  const header = candidates.find((row) => namedColumnCount(row) > 1) ?? candidates[0];
  if (header !== undefined) {
    const other = candidates.find((row) => isAlternativeHeader(row, header, wanted));
    if (other !== undefined) {
      const problem = `Rows ${header.index + 1} and ${other.index + 1} both look like the header`;
      throw invalidArgument(`${problem}. Add --header-row ${header.index + 1} or --header-row ${other.index + 1}.`);
    }
    return { ...header, keyAt: columnOf(withDefaultNames(header.names), key ?? 'key') };
  }
  const widest = rows.reduce<HeaderCandidate | undefined>(
    (a, b) => (namedColumnCount(b) > namedColumnCount(a) ? b : a),
    undefined,
  );
  const seen = widest === undefined ? '' : ` Its columns seem to be ${quotedList(widest.names)}.`;
  const problem = `The input was read as CSV, but has no header row with ${wanted.map(quoted).join(' and ')}.`;
  throw invalidArgument(`${problem}${seen} Add a header row, or name the key column with --key.`);
}

function isAlternativeHeader(row: HeaderCandidate, header: HeaderCandidate, wanted: readonly string[]): boolean {
  if (row.index <= header.index || namedColumnCount(row) < 2 || row.names.join() === header.names.join()) return false;
  return wanted.every((name) => columnOf(row.names, name) >= 0);
}

/**
 * Names each blank header cell by its position, such as the index column of pandas and R. Blank cells at the end stay
 * blank, because data below them usually comes from a delimiter that should have been quoted.
 */
export function withDefaultNames(names: readonly string[]): string[] {
  const last = names.findLastIndex((name) => name !== '');
  const taken = new Set(names);
  return names.map((name, at) =>
    name === '' && at < last && !taken.has(`column${at + 1}`) ? `column${at + 1}` : name,
  );
}

/** Returns the index of a column, or -1. An exact match takes precedence over one that differs in case. */
export function columnOf(names: readonly string[], name: string): number {
  const exact = names.indexOf(name);
  const folded = (text: string): string => text.normalize().toLowerCase();
  return exact >= 0 ? exact : names.findIndex((each) => folded(each) === folded(name));
}

export function namedColumnCount(row: Pick<HeaderCandidate, 'names'> | undefined): number {
  return row?.names.filter((name) => name !== '').length ?? 0;
}

/** In a file with the header `id, name`, the space is part of the delimiter. */
function hasSpaceAfterDelimiters(cells: readonly string[]): boolean {
  return cells.length > 1 && cells.slice(1).every((cell) => cell.startsWith(' '));
}

function firstRows(head: Buffer, delimiter: string, quoting: Quoting = 'csv'): HeaderCandidate[] {
  const plain: HeaderCandidate['dialect'] = {
    delimiter: [delimiter],
    encoding: 'latin1',
    quote: quoting === 'csv' ? '"' : false,
    record_delimiter: ['\r\n', '\n', '\r'],
    relax_column_count: true,
    // csv-rows.ts decides which quotes are misplaced.
    relax_quotes: true,
  };
  const spaced = { ...plain, delimiter: [`${delimiter} `, delimiter] };
  // The head may end inside a quoted cell. The reader reports real syntax errors, with their line.
  const read = (dialect: Options): string[][] =>
    parse(head, { ...dialect, skip_records_with_error: true, to: HEADER_ROWS_MAX });
  const rows = read(plain);
  const spacedRows = rows.some(hasSpaceAfterDelimiters) ? read(spaced) : [];
  return rows.map((cells, index) => {
    const spacedCells = hasSpaceAfterDelimiters(cells) ? spacedRows[index] : undefined;
    const names = (spacedCells ?? cells).map((cell) => Buffer.from(cell, 'latin1').toString().trim());
    return { dialect: spacedCells === undefined ? plain : spaced, index, names };
  });
}
