/** Splits CSV or TSV into rows, and makes sure that a stray quote does not hide the rows after it. */
import { parse, CsvError } from 'csv-parse';
import { invalidArgument, messageOf } from '../../core/errors.js';
import type { Chunks } from '../peek.js';
import type { Header } from './csv-header.js';
import type { Quoting } from './records.js';

/** Maximum size of a row. It fits the largest value, even if quoting or base64 expands that value. */
const ROW_BYTES_MAX = 4 * 1024 * 1024;
const LINE_END = /\r\n?|\n/g;
const NO_QUOTING_ADVICE = 'If quotes are ordinary text in this file, use --quoting none';

interface Row {
  readonly line: number;
  /** The bytes of each cell, as Latin-1. */
  readonly cells: readonly string[];
}

interface ParsedRow {
  readonly line: number;
  /** Undefined if the input ends inside quotes. */
  readonly cells: readonly string[] | undefined;
  /** The row as it is written. */
  readonly text: string;
}

/** Yields every row, including those before a syntax error. */
export async function* rowsOf(chunks: Chunks, header: Header, quoting: Quoting | undefined): AsyncGenerator<Row> {
  const check = new QuoteCheck(header, quoting === undefined);
  for await (const rows of parsedRows(chunks, header))
    for (const row of rows) {
      const { line, cells, text } = row;
      if (cells !== undefined && (header.dialect.quote === false || !text.includes('"'))) yield { line, cells };
      else yield* check.rowsIn(row);
    }
}

/**
 * Decides whether the quotes in a row enclose cells or are literal text. Spreadsheets and Python quote TSV cells as in
 * CSV, but most other programs do not.
 */
class QuoteCheck {
  /** Whether an earlier cell was quoted. In TSV, only a cell that had to be quoted counts. */
  #hasSeenQuoting = false;

  constructor(
    private readonly header: Header,
    private readonly detectsQuoting: boolean,
  ) {}

  rowsIn(row: ParsedRow): readonly Row[] {
    const { delimiter } = this.header.dialect;
    const isValid = row.cells !== undefined && isValidCsv(row.text, row.cells, delimiter);
    return this.detectsQuoting && delimiter.includes('\t') ? this.#tsvRows(row, isValid) : [this.#csvRow(row, isValid)];
  }

  #csvRow(row: ParsedRow, isValid: boolean): Row {
    const { line, cells } = requireClosedQuotes(row);
    if (!isValid) {
      const remedy = 'Put quotes around the whole cell, and double each quote inside it';
      throw invalidArgument(`Line ${line} cannot be read: a quote is misplaced. ${remedy}. ${NO_QUOTING_ADVICE}.`);
    }
    if (this.detectsQuoting && this.#hasStrayQuotes(row) && this.#unquotedRows(line, row.text) !== undefined)
      throw ambiguousQuotes(line);
    this.#hasSeenQuoting ||= cells.some((cell) => row.text.includes(`"${cell}"`));
    return { line, cells };
  }

  #tsvRows(row: ParsedRow, isValid: boolean): readonly Row[] {
    const { line, text } = row;
    const unquoted = this.#unquotedRows(line, text);
    if (unquoted !== undefined && !isValid) return unquoted;
    if (unquoted !== undefined && this.#hasStrayQuotes(row)) throw ambiguousQuotes(line);
    const { cells } = requireClosedQuotes(row);
    if (spansLines(row) && !isValid) throw ambiguousQuotes(line);
    if (isValid && !this.#hasSeenQuoting && /(^|\t)"/.test(text)) {
      this.#hasSeenQuoting = unquoted === undefined || /[^\t]""/.test(text) || line <= this.header.index + 1;
      if (!this.#hasSeenQuoting) throw ambiguousQuotes(line);
    }
    return [{ line, cells }];
  }

  /** Whether quotes that are valid CSV probably belong to different cells. */
  #hasStrayQuotes(row: ParsedRow): boolean {
    if (requireClosedQuotes(row).cells.length < this.header.names.length) return true;
    return spansLines(row) && !this.#hasSeenQuoting && row.text.split('"').length === 3;
  }

  /** Reads the text without quoting. Returns undefined unless each line is then blank or a complete row with a key. */
  #unquotedRows(line: number, text: string): Row[] | undefined {
    const { dialect, names, keyAt } = this.header;
    const delimiter = dialect.delimiter.at(-1)!;
    const rows: Row[] = [];
    for (const [at, each] of text.split(LINE_END).entries()) {
      if (each === '') continue;
      const cells = each.replaceAll(dialect.delimiter[0]!, delimiter).split(delimiter);
      if (cells.length !== names.length || cells[keyAt] === '') return undefined;
      rows.push({ line: line + at, cells });
    }
    return rows;
  }
}

function ambiguousQuotes(line: number): Error {
  const problem = `Line ${line} can be read in two ways. If its quotes enclose a cell, use --quoting csv`;
  return invalidArgument(`${problem}. ${NO_QUOTING_ADVICE}, or --quoting postgres for the text of COPY.`);
}

function requireClosedQuotes({ line, cells }: ParsedRow): Row {
  if (cells !== undefined) return { line, cells };
  throw invalidArgument(`Line ${line} cannot be read: a quote is never closed. ${NO_QUOTING_ADVICE}.`);
}

function spansLines({ cells }: ParsedRow): boolean {
  return cells?.some((cell) => /[\r\n]/.test(cell)) ?? true;
}

/** Whether each cell that starts with a quote follows RFC 4180. A quote inside another cell, as in 27", is text. */
function isValidCsv(text: string, cells: readonly string[], delimiters: readonly string[]): boolean {
  let at = 0;
  return cells.every((cell) => {
    const written = text[at] === '"' ? `"${cell.replaceAll('"', '""')}"` : cell;
    if (!text.startsWith(written, at) || /^ +"/.test(written)) return false;
    at += written.length;
    at += delimiters.find((delimiter) => text.startsWith(delimiter, at))?.length ?? 0;
    return true;
  });
}

/** Yields the rows that each chunk completes. */
async function* parsedRows(chunks: Chunks, { dialect }: Header): AsyncGenerator<ParsedRow[]> {
  const rows: ParsedRow[] = [];
  let [line, rest, restStart] = [1, '', 0];
  const parser = parse({
    ...dialect,
    on_record: (cells: string[], { bytes }) => {
      const text = rest.slice(0, bytes - restStart);
      rows.push({ line, cells, text });
      line += text.match(LINE_END)?.length ?? 0;
      [rest, restStart] = [rest.slice(text.length), bytes];
      return null;
    },
  });
  // Errors arrive through the callbacks of write() and end().
  parser.on('error', () => undefined);
  async function* feed(chunk?: Buffer): AsyncGenerator<ParsedRow[]> {
    rest += chunk?.toString('latin1') ?? '';
    const error = await new Promise((done) => (chunk === undefined ? parser.end(done) : parser.write(chunk, done)));
    yield rows.splice(0);
    if (error instanceof CsvError && error.code === 'CSV_QUOTE_NOT_CLOSED')
      yield [{ line, cells: undefined, text: rest }];
    else if (error != null) throw invalidArgument(`Line ${line} cannot be read: ${messageOf(error)}.`, error);
    // The parser's own size limit does not count delimiters.
    if (rest.length <= ROW_BYTES_MAX) return;
    const problem = `The row on line ${line} is longer than ${ROW_BYTES_MAX / 1024 / 1024} MiB`;
    throw invalidArgument(`${problem}. Check it for an unclosed quote. ${NO_QUOTING_ADVICE}.`);
  }
  for await (const chunk of chunks) yield* feed(chunk);
  yield* feed();
}
