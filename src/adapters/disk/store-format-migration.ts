/**
 * Converts a store between format 4, whose pointers have no header, and format 5. A store of format 5 writes only
 * pointers with headers, and has a marker for as long as older ones may remain, so a conversion survives a crash.
 * Only format 5 can hold retained outcomes.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { isDamaged } from '../../core/register/damaged-record.js';
import { RECORD_PREFIX, RECORDS_END, formatEntry, hasHeaderFormat, OLD_POINTERS_KEY } from './level-database.js';
import type { CompactionOptions } from './level-compactor.js';
import { readEntries, readValues } from './level-verified-reads.js';
import type { LevelChange } from './level-writer.js';
import {
  intactRecord,
  keysWithPointers,
  readPointerTargets,
  rewritePointers,
  WRITE_BATCH_BYTES,
  WRITE_BATCH_ENTRIES,
} from './pointer-scan.js';
import type { PointerWithEntry, PointerScanDeps } from './pointer-scan.js';
import { recordCodec, viewRecord } from './record-codec.js';
import { unconvertibleRecord } from './store-failures.js';
import { recordOfEntry } from './value-entry.js';
import type { ValueFiles } from './value-files.js';
import {
  hasNewerHeader,
  decodePointer,
  pointerWithHeader,
  pointerWithoutHeader,
  type ValuePointer,
} from './value-pointer.js';
import { withoutRetained } from '../../core/register/state.js';
import type { ReplicaRecord } from '../../core/register/register.js';

const PERIOD_MS = 2_000;
const RETRY_MS = 60_000;
/** The pause after each step of the background conversion, as a multiple of the time that the step took. */
const PAUSE_FACTOR = 3;
const OLD_POINTERS_MARKER: LevelChange = { key: OLD_POINTERS_KEY, value: new Uint8Array(0) };

const lacksHeader = ({ hasHeader }: ValuePointer): boolean => !hasHeader;

interface HeaderConversionDeps extends PointerScanDeps {
  readonly values: ValueFiles;
}

export class HeaderConversion {
  readonly #abortController = new AbortController();
  #backgroundTask = Promise.resolve();

  constructor(private readonly deps: HeaderConversionDeps) {
    deps.values.hasHeaders = hasHeaderFormat(deps.database);
  }

  async mayHaveOldPointers(): Promise<boolean> {
    const { values, database } = this.deps;
    return !values.hasHeaders || (await readValues(database, [OLD_POINTERS_KEY]))[0] !== undefined;
  }

  /**
   * Throws if a pointer without a header refers to a damaged entry in one of these value files. That entry held the
   * node's only copy of the record's ballots.
   */
  async checkOldPointers(files: ReadonlySet<number>): Promise<void> {
    const select = (pointer: ValuePointer): boolean => lacksHeader(pointer) && files.has(pointer.file);
    for await (const keys of keysWithPointers(this.deps.database, select))
      for (const found of await readPointerTargets(this.deps, keys, select))
        if (intactRecord(found) === undefined)
          throw new Error(
            `corruption: a record in ${this.deps.values.nameOf(found.pointer.file)} is damaged or missing`,
          );
  }

  /** Raises the format. Writes that are queued after this call store headers. */
  async enable(): Promise<void> {
    const { values, write } = this.deps;
    // A store without value files has no pointers to convert.
    await write(() =>
      values.hasHeaders ? [] : [formatEntry('headers'), ...(values.files.size > 0 ? [OLD_POINTERS_MARKER] : [])],
    );
    values.hasHeaders = true;
  }

  /** Adds headers to the old pointers in the background, once `isAllowed` or a write has raised the format. */
  start(isAllowed: () => boolean, options: CompactionOptions): void {
    this.#backgroundTask = this.#run(isAllowed, options);
  }

  /** Resolves once the conversion no longer uses the database. */
  stop(): Promise<void> {
    this.#abortController.abort();
    return this.#backgroundTask;
  }

  /** Returns the store to format 4. Throws if a record is damaged, because that format cannot express it. */
  async removeHeaders(): Promise<void> {
    const { values, write } = this.deps;
    if (!values.hasHeaders) return;
    await this.#throwIfAnyDamaged();
    await write(() => [OLD_POINTERS_MARKER]);
    await rewritePointers(
      this.deps,
      ({ hasHeader }) => hasHeader,
      (found) => {
        const { key, pointer } = found;
        const record = intactRecord(found);
        if (record === undefined) throw unconvertibleRecord(key);
        const older = withoutRetained(record);
        const isCurrent = older === record && !hasNewerHeader(pointer);
        return pointerWithoutHeader(isCurrent ? pointer : values.add(key, recordCodec.encode(older)));
      },
    );
    for await (const records of this.#inlineRecords()) await write(() => stripRetainedOutcomes(records));
    await write(() => [formatEntry('valueFiles'), { key: OLD_POINTERS_KEY, value: null }]);
    values.hasHeaders = false;
  }

  /** Yields the records that LevelDB holds itself, by key, one write's worth at a time. */
  async *#inlineRecords(): AsyncGenerator<Map<string, ReplicaRecord>> {
    const { database } = this.deps;
    for (let after = RECORD_PREFIX; ;) {
      const { entries } = await readEntries(
        database,
        { gt: after, lt: RECORDS_END },
        WRITE_BATCH_ENTRIES,
        WRITE_BATCH_BYTES,
      );
      if (entries.length === 0) break;
      const records = new Map<string, ReplicaRecord>();
      for (const [prefixed, stored] of entries) {
        const key = prefixed.slice(RECORD_PREFIX.length);
        if (decodePointer(key, stored) === undefined) records.set(key, viewRecord(stored));
      }
      yield records;
      after = entries.at(-1)![0];
    }
  }

  /** Reads every record first, so that a refused conversion leaves all headers in place for the repair. */
  async #throwIfAnyDamaged(): Promise<void> {
    const { database } = this.deps;
    for await (const records of this.#inlineRecords())
      for (const [key, record] of records) if (isDamaged(record)) throw unconvertibleRecord(key);
    for await (const keys of keysWithPointers(database, () => true))
      for (const found of await readPointerTargets(this.deps, keys, () => true))
        if (intactRecord(found) === undefined) throw unconvertibleRecord(found.key);
  }

  async #run(isAllowed: () => boolean, { listener, periodMs = PERIOD_MS }: CompactionOptions): Promise<void> {
    const { values } = this.deps;
    for (let pauseMs = periodMs; await this.#pause(pauseMs);) {
      pauseMs = periodMs;
      try {
        if (!(await this.mayHaveOldPointers())) return;
        if (!values.hasHeaders && !isAllowed()) continue;
        await this.enable();
        const damaged = await this.#addHeaders();
        if (damaged === undefined) await this.deps.write(() => [{ key: OLD_POINTERS_KEY, value: null }]);
        else listener.failed(new Error(`The record of key ${JSON.stringify(damaged)} is damaged, and has no header.`));
        return;
      } catch (error) {
        if (this.#abortController.signal.aborted) return;
        listener.failed(error);
        pauseMs = RETRY_MS;
      }
    }
  }

  /** Returns a key that keeps its old pointer because its entry is damaged, if there is one. */
  async #addHeaders(): Promise<string | undefined> {
    if (!(await this.mayHaveOldPointers())) return undefined;
    let damaged: string | undefined;
    let startedMs = performance.now();
    const replace = (found: PointerWithEntry): Uint8Array | undefined => {
      const { key, pointer, entry } = found;
      const record = intactRecord(found);
      if (record === undefined) damaged = key;
      return record && pointerWithHeader(key, pointer, record, recordOfEntry(key, entry, pointer));
    };
    await rewritePointers(this.deps, lacksHeader, replace, async () => {
      await this.#pause(PAUSE_FACTOR * (performance.now() - startedMs));
      this.#abortController.signal.throwIfAborted();
      startedMs = performance.now();
    });
    return damaged;
  }

  /** Resolves with false as soon as the conversion is stopped. */
  #pause(ms: number): Promise<boolean> {
    return sleep(ms, true, { signal: this.#abortController.signal, ref: false }).catch(() => false);
  }
}

function* stripRetainedOutcomes(records: ReadonlyMap<string, ReplicaRecord>): Generator<LevelChange> {
  for (const [key, record] of records) {
    const older = withoutRetained(record);
    if (older !== record) yield { key: RECORD_PREFIX + key, value: recordCodec.encode(older) };
  }
}
