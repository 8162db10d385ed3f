/** The contract between the readers of `fulcrum import` and the code that stores their records. */
import { invalidArgument } from '../../core/errors.js';
import type { Json } from '../../core/values/json-text.js';
import type { KeyValuePair } from '../ndjson.js';

export const FORMATS = ['ndjson', 'json', 'map', 'csv', 'tsv', 'etcd'] as const;
export type Format = (typeof FORMATS)[number];

export const CELL_TYPES = ['number', 'boolean', 'date', 'utc', 'instant', 'utc_instant', 'json'] as const;
export type CellType = (typeof CELL_TYPES)[number];

export const QUOTING_STYLES = ['csv', 'none', 'postgres'] as const;
export type Quoting = (typeof QUOTING_STYLES)[number];

export type Fields = { readonly [name: string]: Json | undefined };

export interface ReadOptions {
  /** Default: detected from the content. */
  readonly format?: Format | undefined;
  /** The encoding of text without a byte order mark. Default: UTF-8. */
  readonly encoding?: string | undefined;
  /** The field that holds the key, or a path such as `id.code`. The whole record is then the value. */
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
  /** The fields whose loss the user accepts. */
  readonly ignoreFields?: readonly string[] | undefined;
}

export interface ImportedPair extends KeyValuePair {
  /** Whether the record has no value. That means an empty one, unless the whole export was made without values. */
  readonly lacksValue?: boolean;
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

/** Throws INVALID_ARGUMENT if the record has fields that are neither known nor ignored, and so would be lost. */
export function refuseOtherFields(fields: Fields, known: readonly string[], { ignoreFields = [] }: ReadOptions): void {
  const others = Object.keys(fields).filter((name) => !known.includes(name) && !ignoreFields.includes(name));
  if (others.length === 0) return;
  const remedy = others.some((name) => /ttl|expir/i.test(name))
    ? 'Give an expiry as "ttlMs" or "expiresAtMs", in milliseconds'
    : 'To store whole records, use --key key';
  const flag = `--ignore-fields ${quoted(others.join())}`;
  throw invalidArgument(`${quotedList(others)} would be lost. ${remedy}. To accept the loss, add ${flag}`);
}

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
