/**
 * Reads the pointers of store format 4, and replaces them with pointers that have a header. Numbers are sizes in bytes.
 *
 *   old pointer: marker 1 | location 16
 *
 * The entry of an old pointer holds the node's only copy of the record's ballots. Every function here therefore throws
 * if such an entry is damaged, missing or unreadable (docs/protocol.md rule 28).
 */
import type { ReplicaRecord } from '../../../core/register/register.js';
import { RECORD_PREFIX, type LevelDatabase } from '../level-database.js';
import { readValues } from '../level-verified-reads.js';
import type { LevelChange, MakeChanges } from '../level-writer.js';
import { pointerBatches, type KeyAndLocation } from '../pointer-scan.js';
import { readAhead } from '../read-ahead.js';
import { decodeRecord } from '../record-codec.js';
import { recordOfEntry, type EntryLocation } from '../value-entry.js';
import { verifiedContent, type ValueFiles } from '../value-files.js';
import { encodePointer, locationIn } from '../value-pointer.js';
import { ValueReader } from '../value-reader.js';

const OLD_POINTER_MARKER = 0xf0;
const OLD_POINTER_BYTES = 17;

interface OldPointersDeps {
  readonly database: LevelDatabase;
  readonly values: ValueFiles;
  readonly write: (make: MakeChanges) => Promise<void>;
  /** Called between writes. It may throw. */
  readonly report: (progress: string) => void;
}

interface OldRecord extends KeyAndLocation {
  readonly record: ReplicaRecord;
  readonly encoded: Uint8Array;
}

/** Returns undefined unless LevelDB's value is an old pointer. */
export function decodeOldPointer(stored: Uint8Array | undefined): EntryLocation | undefined {
  return stored?.length === OLD_POINTER_BYTES && stored[0] === OLD_POINTER_MARKER ? locationIn(stored) : undefined;
}

export class OldPointers {
  readonly #reader: ValueReader;

  constructor(private readonly deps: OldPointersDeps) {
    this.#reader = new ValueReader(deps.values);
    this.#reader.isStrict = true;
  }

  /** Checks the entries of all old pointers, without a write. Returns whether a value file has any other damage. */
  async verify(): Promise<boolean> {
    const damaged = await this.#damagedFiles();
    if (damaged.size === 0) return false;
    for await (const { pointers, scanned } of pointerBatches(this.deps.database, selectOld)) {
      await this.#follow(pointers.filter(({ location }) => damaged.has(location.file)));
      this.deps.report(`${scanned} records verified`);
    }
    return true;
  }

  /** Returns the records of those keys that have an old pointer. */
  async read(keys: readonly string[]): Promise<Map<string, ReplicaRecord>> {
    const stored = await readValues(
      this.deps.database,
      keys.map((key) => RECORD_PREFIX + key),
    );
    const pointers = keys.flatMap((key, at) => {
      const location = decodeOldPointer(stored[at]);
      return location === undefined ? [] : { key, location };
    });
    return new Map((await this.#follow(pointers)).map(({ key, record }) => [key, record]));
  }

  /** Writes only to LevelDB, because a new pointer names the same entry. No other write may run meanwhile. */
  async addHeaders(): Promise<void> {
    const { database, write, report } = this.deps;
    for await (const { pointers, scanned } of pointerBatches(database, selectOld)) {
      const records = await this.#follow(pointers);
      if (records.length > 0) await write(() => newPointersTo(records));
      report(`${scanned} records migrated`);
    }
  }

  /** Reads the files sequentially, which is much faster than following every pointer. */
  async #damagedFiles(): Promise<Set<number>> {
    const { values, report } = this.deps;
    const files = [...values.files.values()];
    const damaged = new Set<number>();
    let done = 0;
    for await (const content of readAhead(files.map(({ id }) => values.pathOf(id)))) {
      const file = files[done]!;
      if (verifiedContent(file, content) === undefined) damaged.add(file.id);
      done += 1;
      report(`${done} of ${files.length} value files verified`);
    }
    return damaged;
  }

  async #follow(pointers: readonly KeyAndLocation[]): Promise<OldRecord[]> {
    const entries = await this.#reader.read(pointers.map(({ location }) => location));
    return pointers.map(({ key, location }, at) => {
      try {
        const encoded = recordOfEntry(key, entries[at], location);
        return { key, location, encoded, record: decodeRecord(encoded) };
      } catch {
        throw new Error(`corruption: a record in ${this.deps.values.nameOf(location.file)} is damaged or missing`);
      }
    });
  }
}

function selectOld(_key: string, stored: Uint8Array): EntryLocation | undefined {
  return decodeOldPointer(stored);
}

function* newPointersTo(records: readonly OldRecord[]): Generator<LevelChange> {
  for (const { key, location, record, encoded } of records)
    yield { key: RECORD_PREFIX + key, value: encodePointer(key, location, record, encoded) };
}
