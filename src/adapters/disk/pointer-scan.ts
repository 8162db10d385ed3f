/**
 * Finds and rewrites pointers by reading LevelDB in key order, for the jobs that cannot rely on a value file's content.
 */
import { isDamaged } from '../../core/register/damaged-record.js';
import type { ReplicaRecord } from '../../core/register/register.js';
import { RECORD_PREFIX, RECORDS_END, type LevelDatabase } from './level-database.js';
import { readEntries, readValues } from './level-verified-reads.js';
import type { LevelChange, MakeChanges } from './level-writer.js';
import { decodeRecord } from './record-codec.js';
import { decodePointer, recordAt, type ValuePointer } from './value-pointer.js';
import type { ValueReader } from './value-reader.js';

/**
 * Size limits of one batch of rewritten pointers. They match the limits of a checkpoint's batches, which share the
 * write queue.
 */
export const WRITE_BATCH_ENTRIES = 2_048;
export const WRITE_BATCH_BYTES = 4 * 1024 * 1024;

export interface PointerScanDeps {
  readonly database: LevelDatabase;
  readonly reader: ValueReader;
  /** Writes through the store's queue. No other write runs between the call of `make` and the commit. */
  readonly write: (make: MakeChanges) => Promise<void>;
}

export interface PointerWithEntry {
  readonly key: string;
  readonly pointer: ValuePointer;
  /** Undefined if the entry cannot be read. It has not been verified. */
  readonly entry: Buffer | undefined;
}

type PointerFilter = (pointer: ValuePointer) => boolean;

/** Yields the keys of the selected pointers, at most one write's worth at a time. A step may be empty. */
export async function* keysWithPointers(database: LevelDatabase, select: PointerFilter): AsyncGenerator<string[]> {
  for (let after = RECORD_PREFIX, more = true; more;) {
    const { entries, isCut } = await readEntries(
      database,
      { gt: after, lt: RECORDS_END },
      WRITE_BATCH_ENTRIES,
      WRITE_BATCH_BYTES,
    );
    const step: string[] = [];
    let bytes = 0;
    for (const [prefixed, stored] of entries) {
      const key = prefixed.slice(RECORD_PREFIX.length);
      const pointer = decodePointer(key, stored);
      if (pointer === undefined || !select(pointer)) continue;
      step.push(key);
      if ((bytes += pointer.recordBytes) < WRITE_BATCH_BYTES) continue;
      yield step.splice(0);
      bytes = 0;
    }
    yield step;
    more = isCut || entries.length === WRITE_BATCH_ENTRIES;
    after = entries.at(-1)?.[0] ?? after;
  }
}

/** Reads the entries of those keys whose pointers are still selected. */
export async function readPointerTargets(
  { database, reader }: Pick<PointerScanDeps, 'database' | 'reader'>,
  keys: readonly string[],
  select: PointerFilter,
): Promise<PointerWithEntry[]> {
  const stored = await readValues(
    database,
    keys.map((key) => RECORD_PREFIX + key),
  );
  const pointers = keys
    .map((key, at) => decodePointer(key, stored[at]))
    .map((one) => (one && select(one) ? one : undefined));
  const entries = await reader.read(pointers);
  return pointers.flatMap((pointer, at) =>
    pointer === undefined ? [] : { key: keys[at]!, pointer, entry: entries[at] },
  );
}

/**
 * Replaces each selected pointer with the result of `replace`, unless that is undefined. The entries are read in the
 * write queue, so a newer record is never overwritten. `afterStep` may pause or throw between writes.
 */
export async function rewritePointers(
  deps: PointerScanDeps,
  select: PointerFilter,
  replace: (found: PointerWithEntry) => Uint8Array | undefined,
  afterStep?: (keys: number) => unknown,
): Promise<void> {
  const changes = function* (entries: readonly PointerWithEntry[]): Generator<LevelChange> {
    for (const found of entries) {
      const value = replace(found);
      if (value !== undefined) yield { key: RECORD_PREFIX + found.key, value, encodedBytes: found.pointer.recordBytes };
    }
  };
  for await (const keys of keysWithPointers(deps.database, select)) {
    if (keys.length > 0) await deps.write(async () => changes(await readPointerTargets(deps, keys, select)));
    await afterStep?.(keys.length);
  }
}

/** Returns undefined if the entry is damaged or missing. */
export function intactRecord({ key, pointer, entry }: PointerWithEntry): ReplicaRecord | undefined {
  try {
    const record = recordAt(key, pointer, entry, decodeRecord);
    return isDamaged(record) ? undefined : record;
  } catch {
    return undefined;
  }
}
