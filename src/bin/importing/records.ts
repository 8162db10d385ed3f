/** The contract between the readers of `fulcrum import` and the code that stores their records. */
import { invalidArgument } from '../../core/errors.js';
import type { Json } from '../../core/values/json-text.js';

export const FORMATS = ['ndjson', 'json', 'map', 'csv', 'tsv', 'etcd'] as const;
export type Format = (typeof FORMATS)[number];

export const CELL_TYPES = ['number', 'boolean', 'date', 'utc', 'json'] as const;
export type CellType = (typeof CELL_TYPES)[number];

export const QUOTING_STYLES = ['csv', 'none', 'postgres'] as const;
export type Quoting = (typeof QUOTING_STYLES)[number];

export type Fields = { readonly [name: string]: Json | undefined };

export interface ReadOptions {
  /** Default: detected from the content. */
  readonly format?: Format | undefined;
  /** The encoding of text without a byte order mark. Default: UTF-8. */
  readonly encoding?: string | undefined;
  /** The field that holds the key. The whole record is then the value. */
  readonly key?: string | undefined;
  readonly prefix?: string | undefined;
  /** The CSV columns that are not text. */
  readonly types?: ReadonlyMap<string, CellType> | undefined;
  /** Default: as in CSV, except for the stray quotes of a TSV file. */
  readonly quoting?: Quoting | undefined;
  /** The position of the CSV header, starting at 1. Default: the first row that names the key column. */
  readonly headerRow?: number | undefined;
  /** The top-level JSON field that holds the array of records. */
  readonly records?: string | undefined;
}

export interface RecordContext {
  /** Whether the record has another program's layout, instead of the fields "key" and "value". */
  readonly isForeign: boolean;
  /** Reports a problem. Its text continues a sentence that starts with the record's position, such as "Line 3". */
  readonly warn: (kind: string, problem: string) => void;
}

export interface SourceRecord {
  /** The line on which the record starts or, in a JSON document, its position. Starts at 1. */
  readonly number: number;
  /** Parses the record. Throws INVALID_ARGUMENT if it is malformed, which does not affect later records. */
  parse(context: RecordContext): Json;
}

const WARNINGS_MAX = 20;

/** Reports each kind of warning once, and counts its occurrences. */
export class Warnings {
  readonly #warningsByKind = new Map<string, { readonly message: string; count: number }>();

  constructor(private readonly print: (message: string) => void) {}

  add(kind: string, message: string): void {
    const known = this.#warningsByKind.get(kind);
    if (known !== undefined) known.count += 1;
    else {
      this.#warningsByKind.set(kind, { message, count: 1 });
      this.print(message);
    }
  }

  /** Warns about a field that is not imported. Input may have any number of field names, so only some are listed. */
  ignoredField(name: string): void {
    const kind = `field ${name}`;
    if (this.#warningsByKind.size >= WARNINGS_MAX && !this.#warningsByKind.has(kind))
      return this.add('fields', 'Further unknown fields are not imported either.');
    const remedy = /ttl|expir/i.test(name)
      ? 'The keys will not expire; use "ttlMs" or "expiresAtMs", in milliseconds'
      : 'To store whole records, use --key FIELD';
    this.add(kind, `The unknown field ${quoted(name)} is not imported. ${remedy}.`);
  }

  list(): readonly { readonly message: string; readonly count: number }[] {
    return [...this.#warningsByKind.values()];
  }
}

/** Quotes input for a message, shortened if it is long. */
export function quoted(text: string): string {
  return JSON.stringify(text.length <= 60 ? text : `${text.slice(0, 60)}…`);
}

export function quotedList(names: readonly string[]): string {
  return `${names.slice(0, 12).map(quoted).join(', ')}${names.length > 12 ? ', …' : ''}`;
}

const BLANK_LINES_MAX = 100_000;

/** Refuses a long run of blank lines. A small gzip file can hold billions of them. */
export function checkBlankLineLimit(line: number, lastRecordLine: number): void {
  if (line - lastRecordLine <= BLANK_LINES_MAX) return;
  const max = BLANK_LINES_MAX.toLocaleString('en-US');
  throw invalidArgument(`Line ${line} ends a run of more than ${max} blank lines. Remove them.`);
}
