/** Stores the records of an import file with concurrent writes, and accounts for every record. */
import { FulcrumError, invalidArgument, messageOf, withoutFinalPeriod } from '../../core/errors.js';
import type { Pair } from '../ndjson.js';
import type { Source } from './formats.js';
import { pairOf } from './pairs.js';
import { quoted, type ReadOptions, type SourceRecord, type Warnings } from './records.js';

export interface ImporterOptions extends ReadOptions {
  /** Maximum number of writes in flight. */
  readonly concurrency: number;
  readonly skipInvalid?: boolean | undefined;
}

export type Store = (pair: Pair, ttlMs: number | undefined) => Promise<unknown>;

export interface Imported {
  readonly imported: number;
  /** Records whose expiry time had passed. */
  readonly expired: number;
  readonly skipped: number;
  /** The numbers of the first skipped records. */
  readonly skippedLines: readonly number[];
}

const SKIPS_PRINTED_MAX = 10;
const SKIPS_LISTED_MAX = 100_000;
/** Duplicates are detected among this many keys, which bounds the memory of a large import. */
const KEYS_REMEMBERED_MAX = 100_000;

export class Importer {
  readonly #inFlight = new Map<string, Promise<void>>();
  readonly #keys = new Set<string>();
  readonly #counts = { imported: 0, expired: 0, skipped: 0, skippedLines: [] as number[] };
  #failure: Error | undefined;
  #wake: (() => void) | undefined;

  constructor(
    private readonly source: Source,
    private readonly store: Store,
    private readonly options: ImporterOptions,
    private readonly warnings: Warnings,
  ) {}

  get imported(): number {
    return this.#counts.imported;
  }

  /** Stops at the first failed record, unless `skipInvalid` applies to it. Throws if a non-empty input yields nothing. */
  async run(): Promise<Imported> {
    const options = { ...this.options, format: this.source.format };
    try {
      for await (const record of this.source.records) {
        const pair = this.#usable(record, options);
        if (pair !== undefined) await this.#start(record.number, pair);
        if (this.#failure !== undefined) break;
      }
    } finally {
      await Promise.all(this.#inFlight.values());
    }
    if (this.#failure !== undefined) throw this.#failure;
    const { imported, expired, skipped, skippedLines } = this.#counts;
    if (imported > 0 || this.source.isEmpty)
      return { ...this.#counts, skippedLines: skippedLines.sort((a, b) => a - b) };
    const cause = expired + skipped === 0 ? 'it holds no records' : `${skipped} invalid and ${expired} expired records`;
    throw invalidArgument(`The input, read as ${this.source.format}, has nothing to import: ${cause}.`);
  }

  #usable(record: SourceRecord, options: ReadOptions): Pair | undefined {
    try {
      return pairOf(record.parse(), options, this.warnings);
    } catch (cause) {
      const problem = `${this.source.unit} ${record.number} cannot be used: ${withoutFinalPeriod(messageOf(cause))}.`;
      this.#fail(record.number, invalidArgument(problem, cause));
      return undefined;
    }
  }

  /** Waits for capacity and starts the write. Writes to one key run in order, so that its last record wins. */
  async #start(number: number, pair: Pair): Promise<void> {
    const { key } = pair;
    await this.#inFlight.get(key);
    while (this.#inFlight.size >= this.options.concurrency) await new Promise<void>((wake) => (this.#wake = wake));
    if (this.#failure !== undefined) return;
    const ttlMs = pair.expiresAtMs === undefined ? pair.ttlMs : Math.ceil(pair.expiresAtMs - Date.now());
    if (ttlMs !== undefined && ttlMs <= 0) {
      this.#counts.expired += 1;
      return;
    }
    if (this.#keys.has(key)) {
      const message = `${this.source.unit} ${number} repeats the key ${quoted(key)}. The last record of a key wins.`;
      this.warnings.add('duplicate', message);
    } else if (this.#keys.size < KEYS_REMEMBERED_MAX) this.#keys.add(key);
    const write = this.#write(number, pair, ttlMs).then(() => {
      this.#inFlight.delete(key);
      this.#wake?.();
      this.#wake = undefined;
    });
    this.#inFlight.set(key, write);
  }

  async #write(number: number, pair: Pair, ttlMs: number | undefined): Promise<void> {
    try {
      await this.store(pair, ttlMs);
      this.#counts.imported += 1;
    } catch (error) {
      if (error instanceof FulcrumError) {
        const message = `${this.source.unit} ${number}: ${withoutFinalPeriod(error.message)}.`;
        this.#fail(number, new FulcrumError({ ...error.toJSON(), message }, { cause: error }));
      } else this.#failure ??= error as Error;
    }
  }

  #fail(number: number, error: FulcrumError): void {
    if (this.options.skipInvalid !== true || error.code !== 'INVALID_ARGUMENT') {
      this.#failure ??= error;
      return;
    }
    const skipped = (this.#counts.skipped += 1);
    if (skipped <= SKIPS_LISTED_MAX) this.#counts.skippedLines.push(number);
    if (skipped <= SKIPS_PRINTED_MAX) this.warnings.add(`skipped ${number}`, `${error.message} Skipped.`);
  }
}
