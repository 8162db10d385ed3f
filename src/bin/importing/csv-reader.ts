/** Streams the rows of a CSV or TSV file as records. Cells are text unless their column has a type. */
import { invalidArgument } from '../../core/errors.js';
import type { Json } from '../../core/values/json-text.js';
import type { Input } from '../peek.js';
import { decodeCell, convertCell } from './csv-cells.js';
import { columnOf, findHeader, namedColumnCount, withDefaultNames } from './csv-header.js';
import { rowsOf } from './csv-rows.js';
import {
  checkBlankLineLimit,
  quoted,
  quotedList,
  type CellType,
  type ReadOptions,
  type RecordContext,
  type SourceRecord,
  type Warnings,
} from './records.js';

const PAIR_COLUMNS = ['key', 'value', 'ttlMs', 'expiresAtMs'];

interface Column {
  /** Empty for a blank cell at the end of the header. */
  readonly name: string;
  /** Whether the header cell is blank. */
  readonly isUnnamed: boolean;
  readonly type: CellType | undefined;
}

export async function* csvRecords(
  { head, chunks }: Input,
  options: ReadOptions,
  warnings: Warnings,
): AsyncGenerator<SourceRecord> {
  const header = findHeader(head, options);
  const columns = columnsOf(header.names, options);
  let headerCells: readonly string[] = [];
  let [index, last] = [-1, 0];
  for await (const { line, cells } of rowsOf(chunks, header, options.quoting)) {
    index += 1;
    if (cells.every((cell) => /^[ \t]*$/.test(cell))) {
      checkBlankLineLimit(line, last);
      continue;
    }
    last = line;
    if (index < header.index) {
      const problem = `Line ${line} is above the header row`;
      if (options.headerRow === undefined && namedColumnCount({ names: cells }) >= namedColumnCount(header))
        throw invalidArgument(`${problem}, but may be a record. To skip it, add --header-row ${header.index + 1}.`);
      warnings.add(`title ${line}`, `${problem} and is not imported.`);
    } else if (index === header.index) headerCells = cells;
    else if (cells.length === headerCells.length && cells.every((cell, at) => cell === headerCells[at]))
      warnings.add('header', `Line ${line} repeats the header row. Such lines are not imported.`);
    else if (cells.length === 1 && columns.length > 1 && /^\(\d+ rows?\)$/.test(cells[0]!))
      warnings.add('footer', `Line ${line} is a row count, as psql prints it, and is not imported.`);
    else {
      warnIfSuspect(line, cells[header.keyAt] ?? '', warnings);
      yield { number: line, parse: (context) => recordOf(cells, columns, options, context) };
    }
  }
}

/** Warns about a key that is valid, but probably not meant as one. */
function warnIfSuspect(line: number, key: string, warnings: Warnings): void {
  if (/^[ \t]|[ \t]$/.test(key))
    warnings.add('padding', `The key on line ${line} has spaces around it, which are kept.`);
  if (/^(Total|TOTAL|Grand [Tt]otal|Subtotal|Sum|\(\d+ rows?\)):?$/.test(key))
    warnings.add('total', `Line ${line} looks like a row of totals, but is imported as the key ${quoted(key)}.`);
}

function columnsOf(cells: readonly string[], { key, types }: ReadOptions): Column[] {
  const header = withDefaultNames(cells);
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
  return names.map((name, at) => ({ name, isUnnamed: cells[at] === '', type: typeAt.get(at) }));
}

function recordOf(
  cells: readonly string[],
  columns: readonly Column[],
  { quoting }: ReadOptions,
  context: RecordContext,
): Json {
  const isShort = columns.some(({ name }, at) => at >= cells.length && name !== '');
  if (isShort || cells.some((cell, at) => at >= columns.length && cell !== '')) {
    const remedy = isShort ? 'Add the missing cells' : 'Put quotes around a cell that contains the delimiter';
    throw invalidArgument(`the header row has ${columns.length} cells, but this row has ${cells.length}. ${remedy}`);
  }
  return Object.fromEntries(
    columns.flatMap(({ name, isUnnamed, type }, at): [string, Json][] => {
      const text = decodeCell(cells[at] ?? '', quoting);
      if (isUnnamed) {
        if (text === '' || text === null) return [];
        if (name === '')
          throw invalidArgument(`column ${at + 1} holds ${quoted(text)}, but has no name. Name it in the header row`);
        context.warn('unnamed', `has data in a column without a name, which is read as ${quoted(name)}.`);
      }
      return [[name, type === undefined || text === null ? text : convertCell(text.trim(), type, name, context)]];
    }),
  );
}
