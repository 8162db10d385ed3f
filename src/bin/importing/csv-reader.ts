/** Streams the rows of a CSV or TSV file as records. Cells are text unless their column has a type. */
import { isUtf8 } from 'node:buffer';
import { parse, CsvError, type Options } from 'csv-parse';
import { invalidArgument, messageOf } from '../../core/errors.js';
import { fromJson, parseJson, type Json } from '../../core/json-value.js';
import { columnOf, findHeader } from './csv-header.js';
import type { Chunks, Input } from './input.js';
import {
  checkBlankRun,
  NOT_UTF8,
  quoted,
  quotedList,
  type CellType,
  type ReadOptions,
  type SourceRecord,
  type Warnings,
} from './records.js';

/** Enough for the largest value, even if quoting or base64 expands it. */
const ROW_BYTES_MAX = 4 * 1024 * 1024;
const PAIR_COLUMNS = ['key', 'value', 'ttlMs', 'expiresAtMs'];

interface Row {
  readonly line: number;
  /** The bytes of each cell, as Latin-1. */
  readonly cells: readonly string[];
}

interface Column {
  /** Empty if the header cell is blank. */
  readonly name: string;
  readonly type: CellType | undefined;
}

export async function* csvRecords(
  { head, chunks }: Input,
  options: ReadOptions,
  warnings: Warnings,
): AsyncGenerator<SourceRecord> {
  const header = findHeader(head, options);
  const columns = columnsOf(header.names, options);
  const keyAt = columnOf(header.names, options.key ?? 'key');
  let headerCells: readonly string[] = [];
  let [index, last] = [-1, 0];
  for await (const { line, cells } of rowsOf(chunks, header.dialect)) {
    index += 1;
    if (cells.every((cell) => /^[ \t]*$/.test(cell))) {
      checkBlankRun(line, last);
      continue;
    }
    last = line;
    if (index < header.index)
      warnings.add(`title ${line}`, `Line ${line} is above the header row and is not imported.`);
    else if (index === header.index) headerCells = checkedHeader(line, cells);
    else if (cells.length === headerCells.length && cells.every((cell, at) => cell === headerCells[at]))
      warnings.add('header', `Line ${line} repeats the header row. Such lines are not imported.`);
    else {
      warnIfSuspect(line, cells[keyAt] ?? '', warnings);
      yield { number: line, parse: () => recordOf(cells, columns) };
    }
  }
}

/** Warns about a key that is valid, but probably not meant as one. */
function warnIfSuspect(line: number, key: string, warnings: Warnings): void {
  if (/^[ \t]|[ \t]$/.test(key))
    warnings.add('padding', `The key on line ${line} has spaces around it, which are kept.`);
  if (/^(Total|TOTAL|Grand [Tt]otal|Subtotal|Sum):?$/.test(key))
    warnings.add('total', `Line ${line} looks like a row of totals, but is imported as the key ${quoted(key)}.`);
}

function checkedHeader(line: number, cells: readonly string[]): readonly string[] {
  if (!cells.every((cell) => isUtf8(Buffer.from(cell, 'latin1'))))
    throw invalidArgument(`Line ${line} cannot be used: ${NOT_UTF8}.`);
  return cells;
}

function columnsOf(header: readonly string[], { key, types }: ReadOptions): Column[] {
  const names = [...header];
  const seen = new Set<string>();
  for (const name of names) {
    if (name !== '' && seen.has(name)) throw invalidArgument(`Two columns are named ${quoted(name)}. Rename one.`);
    seen.add(name);
  }
  const typeAt = new Map<number, CellType>();
  for (const name of key === undefined ? PAIR_COLUMNS : [key]) {
    const at = columnOf(header, name);
    if (at < 0) continue;
    names[at] = name;
    if (key === undefined && name.endsWith('Ms')) typeAt.set(at, 'number');
  }
  for (const [name, type] of types ?? []) {
    const at = columnOf(header, name);
    if (at < 0) throw invalidArgument(`--types names ${quoted(name)}, but the columns are ${quotedList(header)}.`);
    typeAt.set(at, type);
  }
  return names.map((name, at) => ({ name, type: typeAt.get(at) }));
}

function recordOf(cells: readonly string[], columns: readonly Column[]): Json {
  const isShort = columns.some(({ name }, at) => at >= cells.length && name !== '');
  if (isShort || cells.some((cell, at) => at >= columns.length && cell !== '')) {
    const remedy = isShort ? 'Add the missing cells' : 'Put quotes around a cell that contains the delimiter';
    throw invalidArgument(`the header row has ${columns.length} cells, but this row has ${cells.length}. ${remedy}`);
  }
  return Object.fromEntries(
    columns.flatMap(({ name, type }, at): [string, Json][] => {
      const text = textOf(cells[at] ?? '');
      if (name !== '') return [[name, type === undefined ? text : typed(text.trim(), type, name)]];
      if (text === '') return [];
      throw invalidArgument(`column ${at + 1} holds ${quoted(text)}, but has no name. Name it in the header row`);
    }),
  );
}

function textOf(cell: string): string {
  if (!/[\x80-\xff]/.test(cell)) return cell;
  const bytes = Buffer.from(cell, 'latin1');
  if (!isUtf8(bytes)) throw invalidArgument(NOT_UTF8);
  return bytes.toString();
}

const CONVERSIONS: Readonly<Record<CellType, (text: string) => Json>> = {
  json: parseJson,
  number: (text) => {
    if (/^-?(0|[1-9]\d*)(\.\d+)?(e[+-]?\d+)?$/i.test(text)) return parseJson(text);
    throw invalidArgument('write a number like -1234.5, without grouping, units or leading zeros');
  },
  boolean: (text) => {
    if (/^(true|false|1|0)$/i.test(text)) return /^[t1]/i.test(text);
    throw invalidArgument('write true, false, 1 or 0');
  },
  date: (text) => {
    // Converting now lets an error name the column.
    fromJson({ $date: text });
    return { $date: text };
  },
};

function typed(text: string, type: CellType, column: string): Json {
  try {
    return text === '' ? null : CONVERSIONS[type](text);
  } catch (error) {
    throw invalidArgument(`the ${type} column ${quoted(column)} holds ${quoted(text)}: ${messageOf(error)}`, error);
  }
}

/** Yields every row, including those before a syntax error. */
async function* rowsOf(chunks: Chunks, dialect: Options): AsyncGenerator<Row> {
  let rows: Row[] = [];
  let line = 1;
  let [length, rowStart] = [0, 0];
  const parser = parse({
    ...dialect,
    on_record: (cells: string[], { bytes }) => {
      rows.push({ line, cells });
      line += cells.reduce((sum, cell) => sum + (cell.match(/\r\n?|\n/g)?.length ?? 0), 1);
      rowStart = bytes;
      return null;
    },
  });
  // Errors arrive through the callbacks of write() and end().
  parser.on('error', () => undefined);
  async function* feed(chunk?: Buffer): AsyncGenerator<Row> {
    const error = await new Promise((done) => (chunk === undefined ? parser.end(done) : parser.write(chunk, done)));
    yield* rows;
    rows = [];
    if (error != null) throw invalidArgument(`Line ${line} cannot be read: ${syntaxProblem(error)}.`, error);
    length += chunk?.length ?? 0;
    // The parser's own size limit does not count delimiters.
    if (length - rowStart <= ROW_BYTES_MAX) return;
    const most = `${ROW_BYTES_MAX / 1024 / 1024} MiB`;
    throw invalidArgument(`The row on line ${line} is longer than ${most}. Check it for an unclosed quote.`);
  }
  for await (const chunk of chunks) yield* feed(chunk);
  yield* feed();
}

function syntaxProblem(error: unknown): string {
  if (!(error instanceof CsvError)) return messageOf(error);
  const { code, message } = error;
  if (code === 'CSV_QUOTE_NOT_CLOSED') return 'a quote is never closed';
  if (!code.includes('QUOTE')) return message;
  return 'a quote is misplaced. Put quotes around the whole cell, and double each quote inside it';
}
