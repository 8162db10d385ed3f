/**
 * Converts a store between format 4, whose pointers have no header, and format 5. A store of format 5 writes only
 * pointers with headers, and has a marker for as long as older ones may remain, so a conversion survives a crash.
 * Only format 5 can hold retained outcomes.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { isDamaged } from '../../core/register/damaged-record.js';
import { RECORD_PREFIX, RECORDS_END, formatEntry, hasHeaderFormat, OLD_POINTERS_KEY } from './level-database.js';
import type { CompactionOptions } from './level-compactor.js';
import { readEntries } from './level-iterator.js';
import type { LevelChange } from './level-writer.js';
import {
  intactRecord,
  keysWithPointers,
  pointedEntries,
  rewritePointers,
  STEP_BYTES,
  STEP_ENTRIES,
} from './pointer-scan.js';
import type { PointedEntry, PointerScanDeps } from './pointer-scan.js';
import { recordCodec, viewRecord } from './record-codec.js';
import { unconvertibleRecord } from './store-failures.js';
import { recordOfEntry } from './value-entry.js';
import type { ValueFiles } from './value-files.js';
import {
  hasNewerHeader,
  pointerIn,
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
const MARKER: LevelChange = { key: OLD_POINTERS_KEY, value: new Uint8Array(0) };

const lacksHeader = ({ hasHeader }: ValuePointer): boolean => !hasHeader;

interface HeaderConversionDeps extends PointerScanDeps {
  readonly values: ValueFiles;
}

export class HeaderConversion {
  readonly #stop = new AbortController();
  #running = Promise.resolve();

  constructor(private readonly deps: HeaderConversionDeps) {
    deps.values.hasHeaders = hasHeaderFormat(deps.database);
  }

  get mayHaveOldPointers(): boolean {
    const { values, database } = this.deps;
    return !values.hasHeaders || database.getSync(OLD_POINTERS_KEY) !== undefined;
  }

  /** Throws if a pointer without a header names a damaged entry of these files. The node no longer knows its ballots. */
  async checkOldPointers(files: ReadonlySet<number>): Promise<void> {
    const select = (pointer: ValuePointer): boolean => lacksHeader(pointer) && files.has(pointer.file);
    for await (const keys of keysWithPointers(this.deps.database, select))
      for (const found of await pointedEntries(this.deps, keys, select))
        if (intactRecord(found) === undefined)
          throw new Error(
            `corruption: a record in ${this.deps.values.nameOf(found.pointer.file)} is damaged or missing`,
          );
  }

  /** Raises the format. Writes that are queued after this call store headers. */
  async enable(): Promise<void> {
    const { values, write } = this.deps;
    // A store without value files has no pointers to convert.
    await write(() => (values.hasHeaders ? [] : [formatEntry('headers'), ...(values.files.size > 0 ? [MARKER] : [])]));
    values.hasHeaders = true;
  }

  /** Adds headers to the old pointers in the background, once `isAllowed` or a write has raised the format. */
  start(isAllowed: () => boolean, options: CompactionOptions): void {
    this.#running = this.#run(isAllowed, options);
  }

  /** Resolves once the conversion no longer uses the database. */
  stop(): Promise<void> {
    this.#stop.abort();
    return this.#running;
  }

  /** Returns the store to format 4. Throws if a record is damaged, because that format cannot express it. */
  async removeHeaders(): Promise<void> {
    const { values, write } = this.deps;
    if (!values.hasHeaders) return;
    await this.#refuseDamaged();
    await write(() => [MARKER]);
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
    for await (const records of this.#inlineRecords()) await write(() => removalsOfRetained(records));
    await write(() => [formatEntry('valueFiles'), { key: OLD_POINTERS_KEY, value: null }]);
    values.hasHeaders = false;
  }

  /** Yields the records that LevelDB holds itself, by key, one write's worth at a time. */
  async *#inlineRecords(): AsyncGenerator<Map<string, ReplicaRecord>> {
    const { database } = this.deps;
    for (let after = RECORD_PREFIX; ;) {
      const { entries } = await readEntries(database, { gt: after, lt: RECORDS_END }, STEP_ENTRIES, STEP_BYTES);
      if (entries.length === 0) break;
      const records = new Map<string, ReplicaRecord>();
      for (const [prefixed, stored] of entries) {
        const key = prefixed.slice(RECORD_PREFIX.length);
        if (pointerIn(key, stored) === undefined) records.set(key, viewRecord(stored));
      }
      yield records;
      after = entries.at(-1)![0];
    }
  }

  /** Reads every record first, so that a refused conversion leaves all headers in place for the repair. */
  async #refuseDamaged(): Promise<void> {
    const { database } = this.deps;
    for await (const records of this.#inlineRecords())
      for (const [key, record] of records) if (isDamaged(record)) throw unconvertibleRecord(key);
    for await (const keys of keysWithPointers(database, () => true))
      for (const found of await pointedEntries(this.deps, keys, () => true))
        if (intactRecord(found) === undefined) throw unconvertibleRecord(found.key);
  }

  async #run(isAllowed: () => boolean, { listener, periodMs = PERIOD_MS }: CompactionOptions): Promise<void> {
    const { values } = this.deps;
    for (let pauseMs = periodMs; await this.#pause(pauseMs);) {
      pauseMs = periodMs;
      try {
        if (!this.mayHaveOldPointers) return;
        if (!values.hasHeaders && !isAllowed()) continue;
        await this.enable();
        const damaged = await this.#addHeaders();
        if (damaged === undefined) await this.deps.write(() => [{ key: OLD_POINTERS_KEY, value: null }]);
        else listener.failed(new Error(`The record of key ${JSON.stringify(damaged)} is damaged, and has no header.`));
        return;
      } catch (error) {
        if (this.#stop.signal.aborted) return;
        listener.failed(error);
        pauseMs = RETRY_MS;
      }
    }
  }

  /** Returns a key that keeps its old pointer because its entry is damaged, if there is one. */
  async #addHeaders(): Promise<string | undefined> {
    if (!this.mayHaveOldPointers) return undefined;
    let damaged: string | undefined;
    let startedMs = performance.now();
    const replace = (found: PointedEntry): Uint8Array | undefined => {
      const { key, pointer, entry } = found;
      const record = intactRecord(found);
      if (record === undefined) damaged = key;
      return record && pointerWithHeader(key, pointer, record, recordOfEntry(key, entry, pointer));
    };
    await rewritePointers(this.deps, lacksHeader, replace, async () => {
      await this.#pause(PAUSE_FACTOR * (performance.now() - startedMs));
      this.#stop.signal.throwIfAborted();
      startedMs = performance.now();
    });
    return damaged;
  }

  /** Resolves with false as soon as the conversion is stopped. */
  #pause(ms: number): Promise<boolean> {
    return sleep(ms, true, { signal: this.#stop.signal, ref: false }).catch(() => false);
  }
}

function* removalsOfRetained(records: ReadonlyMap<string, ReplicaRecord>): Generator<LevelChange> {
  for (const [key, record] of records) {
    const older = withoutRetained(record);
    if (older !== record) yield { key: RECORD_PREFIX + key, value: recordCodec.encode(older) };
  }
}
