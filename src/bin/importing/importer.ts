/** Stores the records of an import file with concurrent writes, and accounts for every record. */
import { FulcrumError, invalidArgument, messageOf, withoutFinalPeriod } from '../../core/errors.js';
import { nextBatchSize } from '../../core/peers/batch-size.js';
import type { KeyValuePair } from '../ndjson.js';
import type { Source } from './formats.js';
import { pairOf } from './key-value-pairs.js';
import {
  quoted,
  type ImportedPair,
  type ReadOptions,
  type RecordContext,
  type SourceRecord,
  type Warnings,
} from './records.js';

export interface ImporterOptions extends ReadOptions {
  /** Maximum number of writes in flight. */
  readonly concurrency: number;
  /** Returns the time by which records have expired. Default: this machine's. */
  readonly nowMs?: (() => number) | undefined;
  readonly skipInvalid?: boolean | undefined;
  /** Whether a record may replace an earlier one with the same key. */
  readonly keepLast?: boolean | undefined;
}

/** Resolves with false if the pair is a lock that the cluster already has, and so was not written. */
export type PairWriter = (pair: KeyValuePair, ttlMs: number | undefined) => Promise<boolean>;

export interface ImportCounts {
  /** All records: the sum of `stored`, `replaced`, `expired`, `locks` and `skipped`. */
  readonly read: number;
  /** Records that were written: the sum of `stored` and `replaced`. */
  readonly imported: number;
  /** Distinct keys that were written. */
  readonly stored: number;
  /** Records that a later record with the same key overwrote. */
  readonly replaced: number;
  /** False if there were too many keys to remember, so that some replaced records may count as stored. */
  readonly exact: boolean;
  /** Records whose expiry time had passed. */
  readonly expired: number;
  /** Records of locks that the cluster already has. */
  readonly locks: number;
  readonly skipped: number;
  /** The numbers of the first skipped records. */
  readonly skippedLines: readonly number[];
}

/** The limit on writes in flight starts here, and grows up to `concurrency` while writes are answered quickly. */
const CONCURRENCY_MIN = 32;
const SKIPS_PRINTED_MAX = 10;
const SKIPS_LISTED_MAX = 100_000;
/** Bounds the memory for detecting repeated keys. Enough for a million keys of 16 characters. */
const KEY_MEMORY_BYTES = 64 * 1024 * 1024;
const KEY_OVERHEAD_BYTES = 48;

export class Importer {
  readonly #inFlight = new Map<string, Promise<void>>();
  readonly #seenKeys = new Set<string>();
  readonly #counts = {
    read: 0,
    imported: 0,
    replaced: 0,
    exact: true,
    expired: 0,
    locks: 0,
    skipped: 0,
    skippedLines: [] as number[],
  };
  /** The records before the first one with a value, which shows that the export has values. Undefined after it. */
  #withoutValues: [number, KeyValuePair][] | undefined = [];
  #keyBytes = 0;
  #concurrency: number;
  #failure: Error | undefined;
  #wake: (() => void) | undefined;

  constructor(
    private readonly source: Source,
    private readonly store: PairWriter,
    private readonly options: ImporterOptions,
    private readonly warnings: Warnings,
  ) {
    this.#concurrency = Math.min(CONCURRENCY_MIN, options.concurrency);
  }

  get imported(): number {
    return this.#counts.imported;
  }

  /**
   * Stops at the first failed record, unless `skipInvalid` applies to it. Throws if a non-empty input yields nothing.
   */
  async run(): Promise<ImportCounts> {
    if (this.source.isEmpty) this.warnings.add('empty', 'The input is empty.');
    const options = { ...this.options, format: this.source.format };
    try {
      for await (const record of this.source.records) {
        this.#counts.read += 1;
        const pair = this.#tryParseRecord(record, options);
        if (pair !== undefined) await this.#add(record.number, pair);
        if (this.#failure !== undefined) break;
      }
    } finally {
      await Promise.all(this.#inFlight.values());
    }
    if (this.#failure !== undefined) throw this.#failure;
    if (this.#withoutValues !== undefined && this.#withoutValues.length > 0)
      throw invalidArgument('No etcd record has a value. Export again without --keys-only.');
    const { imported, replaced, expired, locks, skipped, skippedLines } = this.#counts;
    if (imported + locks > 0 || this.source.isEmpty)
      return { ...this.#counts, stored: imported - replaced, skippedLines: skippedLines.sort((a, b) => a - b) };
    const cause = expired + skipped === 0 ? 'it holds no records' : `${skipped} invalid and ${expired} expired records`;
    throw invalidArgument(`The input, read as ${this.source.format}, has nothing to import: ${cause}.`);
  }

  #tryParseRecord(record: SourceRecord, options: ReadOptions): ImportedPair | undefined {
    const context: RecordContext = {
      isForeign: options.key !== undefined || options.format === 'map',
      warn: (kind, problem) => this.warnings.add(kind, `${this.source.unit} ${record.number} ${problem}`),
    };
    try {
      return pairOf(record.parse(context), options, context);
    } catch (cause) {
      const problem = `${this.source.unit} ${record.number} cannot be used: ${withoutFinalPeriod(messageOf(cause))}.`;
      this.#fail(record.number, invalidArgument(problem, cause));
      return undefined;
    }
  }

  async #add(number: number, pair: ImportedPair): Promise<void> {
    if (this.#withoutValues !== undefined) {
      if (pair.lacksValue === true) return void this.#withoutValues.push([number, pair]);
      for (const earlier of this.#withoutValues) await this.#startWrite(...earlier);
      this.#withoutValues = undefined;
    }
    return this.#startWrite(number, pair);
  }

  /** Waits for capacity and starts the write. Writes to one key run in order, so that its last record wins. */
  async #startWrite(number: number, pair: KeyValuePair): Promise<void> {
    const { key } = pair;
    await this.#inFlight.get(key);
    while (this.#inFlight.size >= this.#concurrency) await new Promise<void>((wake) => (this.#wake = wake));
    if (this.#failure !== undefined) return;
    const { nowMs = Date.now } = this.options;
    const ttlMs = pair.expiresAtMs === undefined ? pair.ttlMs : Math.ceil(pair.expiresAtMs - nowMs());
    if (ttlMs !== undefined && ttlMs <= 0) {
      this.#counts.expired += 1;
      return;
    }
    if (this.options.keepLast !== true && this.#seenKeys.has(key)) {
      const problem = `${this.source.unit} ${number} repeats the key ${quoted(key)}`;
      return this.#fail(number, invalidArgument(`${problem}. To store the last record of each key, add --keep-last.`));
    }
    const write = this.#write(number, pair, ttlMs).then(() => {
      this.#inFlight.delete(key);
      this.#wake?.();
      this.#wake = undefined;
    });
    this.#inFlight.set(key, write);
  }

  async #write(number: number, pair: KeyValuePair, ttlMs: number | undefined): Promise<void> {
    try {
      const [limit, startedMs] = [this.#concurrency, performance.now()];
      const isStored = await this.store(pair, ttlMs);
      const bounds = { min: CONCURRENCY_MIN, max: this.options.concurrency };
      this.#concurrency = nextBatchSize(limit, performance.now() - startedMs, bounds);
      if (isStored) this.#countWrite(pair.key);
      else this.#counts.locks += 1;
    } catch (error) {
      if (error instanceof FulcrumError) {
        const message = `${this.source.unit} ${number}: ${withoutFinalPeriod(error.message)}.`;
        this.#fail(number, new FulcrumError({ ...error.toJSON(), message }, { cause: error }));
      } else this.#failure ??= error as Error;
    }
  }

  #countWrite(key: string): void {
    this.#counts.imported += 1;
    if (this.#seenKeys.has(key)) this.#counts.replaced += 1;
    else if (this.#keyBytes < KEY_MEMORY_BYTES) {
      this.#seenKeys.add(key);
      this.#keyBytes += key.length + KEY_OVERHEAD_BYTES;
    } else this.#counts.exact = false;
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
