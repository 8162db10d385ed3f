/**
 * The memtable: the latest records and metadata entries that are durable in the write-ahead log but not yet in the
 * backing store. They are flushed in slices small enough not to block the event loop.
 */
import type { Micros } from '../../core/register/ballot.js';
import type { ReplicaRecord } from '../../core/register/register.js';
import { compareInScanOrder, type KeyRange } from '../../core/scan/key-range.js';
import { SortedKeys } from '../../core/scan/sorted-keys.js';
import type { RecordCodec } from '../../ports/codecs.js';
import {
  hasLargeValue,
  METADATA_SPACES,
  type MetadataChange,
  type MetadataSpace,
  type StoreBatch,
  type StoreChange,
} from '../../ports/store.js';
import { RecordTable } from '../records/record-table.js';
import type { UnflushedChanges } from './range-overlay.js';

/**
 * Maximum changes flushed to the backing store in one write, which costs one disk sync. Collecting this many takes a
 * few milliseconds.
 */
export const SLICE_CHANGES = 2_048;
/** Metadata entries need no decoding and most are tiny, so more of them share one disk sync. */
const SLICE_METADATA_ENTRIES = 8_192;
const SLICE_BYTES = 4 * 1024 * 1024;

/** Maximum keys sorted in one event loop iteration, which takes about two milliseconds. */
const SORT_STEP_KEYS = 4_096;

/** Keys with large values that a checkpoint sorts at once. Longer runs scan faster, but block the event loop longer. */
const SORTED_RUN_KEYS_MAX = 32_768;

export type FlushBatches = Generator<StoreBatch, void>;

/** The records that changed between the starts of two checkpoints. A generation is freed as a unit. */
interface Generation {
  readonly records: RecordTable;
  readonly removed: Set<string>;
  /** The keys that the backing store may not have yet. */
  readonly added: SortedKeys;
  /** The keys that were given a large value. A checkpoint flushes them in key order. */
  readonly large: Set<string>;
  /** The keys that were created or deleted. They must be flushed before `Store.scan` can page through the backing store. */
  readonly unlisted: string[];
  /** How many of `unlisted` a scan has flushed. */
  listedCount: number;
  readonly expiring: Map<string, Micros>;
  isEmpty: boolean;
  next: Generation | undefined;
}

export class PendingChanges {
  /** Whether any record that was added is a damaged one, as replaying a write on a damaged record produces. */
  hasHadDamage = false;
  /**
   * The oldest set of unflushed records. It is the same object as `#newestGeneration` unless a checkpoint is running.
   */
  #oldestGeneration: Generation;
  #newestGeneration: Generation;
  /** The removals that the latest checkpoint flushed. Recovery replays them until that checkpoint is complete. */
  #flushedRemovals: ReadonlySet<string> = new Set();
  readonly #metadata = new Map(METADATA_SPACES.map((space) => [space, new Map<string, Uint8Array | null>()]));
  /** Lower bound on the expiry times of both generations. */
  #earliestExpiry = Infinity;

  /** @param seed - Seed for hashing keys. */
  constructor(
    private readonly codec: RecordCodec,
    private readonly seed: number,
  ) {
    this.#oldestGeneration = this.#newestGeneration = this.#createGeneration();
  }

  add({ frames = [], records, metadata }: StoreBatch): void {
    for (const { changes } of frames) for (const change of changes) this.#addRecord(change);
    for (const change of records) this.#addRecord(change);
    for (const { space, name, bytes } of metadata) this.#metadata.get(space)!.set(name, bytes);
  }

  /** Returns the key's pending record, null if the record was removed, or undefined if no change is pending. */
  record(key: string): ReplicaRecord | null | undefined {
    return findNewestRecord(this.#oldestGeneration, key);
  }

  /** Whether a flush or a replay of the WAL could still remove the key's record from the backing store. */
  mayRemove(key: string): boolean {
    return (
      this.#newestGeneration.removed.has(key) ||
      this.#oldestGeneration.removed.has(key) ||
      this.#flushedRemovals.has(key)
    );
  }

  /**
   * Returns a lookup like {@link record} that also finds changes flushed after this call. Call it before reading the
   * backing store, because that read can miss a concurrent flush.
   */
  pinnedLookup(): (key: string) => ReplicaRecord | null | undefined {
    const oldest = this.#oldestGeneration;
    return (key) => findNewestRecord(oldest, key);
  }

  /** Sorts some of the added keys. Returns true once so few are left that {@link within} does not block for long. */
  sortSome(): boolean {
    const behind = [this.#oldestGeneration, this.#newestGeneration].find(
      ({ added }) => added.unsorted > SORT_STEP_KEYS,
    );
    behind?.added.sort(SORT_STEP_KEYS);
    return behind === undefined;
  }

  /**
   * Returns the unflushed changes for a read of the first `count` keys of a range, or undefined if there are none. Call
   * it before reading the backing store, like {@link pinnedLookup}.
   */
  within(range: KeyRange, count: number): UnflushedChanges | undefined {
    const [oldest, newest] = [this.#oldestGeneration, this.#newestGeneration];
    if (oldest.isEmpty && newest.isEmpty) return undefined;
    let keys = newest.added.within(range, count);
    if (oldest !== newest)
      keys = [...new Set([...oldest.added.within(range, count), ...keys])].sort((a, b) =>
        compareInScanOrder(range, a, b),
      );
    return { keys, recordOf: (key) => findNewestRecord(oldest, key) };
  }

  /**
   * Yields all unflushed changes in small batches, for a checkpoint. Write each batch to the store before taking the
   * next.
   */
  *all(): FlushBatches {
    const { records, removed, large } = this.#newestGeneration;
    this.#newestGeneration = this.#newestGeneration.next = this.#createGeneration();
    yield* this.#recordsOf(sortedFirst(large, records.keys()));
    yield* this.#recordsOf(removed);
    this.#oldestGeneration = this.#newestGeneration;
    this.#flushedRemovals = removed;
    for (const space of METADATA_SPACES) yield* this.metadataOf(space);
  }

  /** Yields the unflushed changes that may create or delete a key. Overwrites of existing values are left out. */
  unlisted(): FlushBatches {
    return this.#recordsOf(takeUnlisted(this.#generations));
  }

  /** Yields the pending records that expire at or before `until`. */
  expiringBy(until: Micros): FlushBatches {
    const due: string[] = [];
    if (this.#earliestExpiry <= until) {
      this.#earliestExpiry = Infinity;
      for (const { expiring } of this.#generations)
        for (const [key, expiresAt] of expiring) {
          this.#earliestExpiry = Math.min(this.#earliestExpiry, expiresAt);
          if (expiresAt <= until) due.push(key);
        }
    }
    return this.#recordsOf(takeExpiring(this.#generations, due));
  }

  *metadataOf(space: MetadataSpace): FlushBatches {
    const pending = this.#metadata.get(space)!;
    const changeOf = (name: string): MetadataChange => ({ space, name, bytes: pending.get(name)! });
    for (const metadata of inSlices(
      pending.keys(),
      pending.size,
      changeOf,
      ({ bytes }) => bytes?.length ?? 0,
      SLICE_METADATA_ENTRIES,
    ))
      yield { records: [], metadata };
  }

  /** Removes the metadata entries of a flushed batch from memory, unless they have changed again in the meantime. */
  written({ metadata }: StoreBatch): void {
    for (const { space, name, bytes } of metadata) {
      const pending = this.#metadata.get(space)!;
      if (pending.get(name) === bytes) pending.delete(name);
    }
  }

  get #generations(): readonly Generation[] {
    return [...new Set([this.#oldestGeneration, this.#newestGeneration])];
  }

  #createGeneration(): Generation {
    return {
      records: new RecordTable(Infinity, this.codec, this.seed),
      removed: new Set(),
      added: new SortedKeys(),
      large: new Set(),
      unlisted: [],
      listedCount: 0,
      expiring: new Map(),
      isEmpty: true,
      next: undefined,
    };
  }

  #addRecord({ key, record, overwrites }: StoreChange): void {
    const { records, removed, added, large, unlisted, expiring } = this.#newestGeneration;
    this.#newestGeneration.isEmpty = false;
    if (overwrites !== true && record !== null) added.add(key);
    if (hasLargeValue(record)) large.add(key);
    if (record?.state?.isDamaged === true) this.hasHadDamage = true;
    if (record === null) {
      records.delete(key);
      removed.add(key);
    } else records.set(key, record);
    if (overwrites !== true) unlisted.push(key);
    const expiresAt = record?.state?.sweepAt ?? 0;
    if (expiresAt > 0) {
      expiring.set(key, expiresAt);
      this.#earliestExpiry = Math.min(this.#earliestExpiry, expiresAt);
    } else if (expiring.size > 0) expiring.delete(key);
  }

  *#recordsOf(keys: Iterable<string>): FlushBatches {
    const changeOf = (key: string): StoreChange | undefined => {
      const record = this.record(key);
      return record === undefined ? undefined : { key, record };
    };
    for (const records of inSlices(keys, Infinity, changeOf, ({ record }) => record?.state?.size ?? 0))
      yield { records, metadata: [] };
  }
}

/** Concurrent flushes share the keys. Each ends once all keys that were unlisted at its start have been taken. */
function* takeUnlisted(generations: readonly Generation[]): Generator<string> {
  const taken = new Set<string>();
  for (const [generation, end] of generations.map((one) => [one, one.unlisted.length] as const))
    while (generation.listedCount < end) {
      const key = generation.unlisted[generation.listedCount++]!;
      if (!taken.has(key)) yield key;
      taken.add(key);
    }
}

function* takeExpiring(generations: readonly Generation[], keys: readonly string[]): Generator<string> {
  for (const key of keys) {
    for (const { expiring } of generations) expiring.delete(key);
    yield key;
  }
}

/** Yields `first` in sorted runs, and then the other keys. */
function* sortedFirst(first: ReadonlySet<string>, keys: Iterable<string>): Generator<string> {
  for (const left = [...first]; left.length > 0;) yield* left.splice(0, SORTED_RUN_KEYS_MAX).sort();
  for (const key of keys) if (first.size === 0 || !first.has(key)) yield key;
}

function findNewestRecord({ records, removed, next }: Generation, key: string): ReplicaRecord | null | undefined {
  const newer = next && findNewestRecord(next, key);
  if (newer !== undefined) return newer;
  return records.get(key)?.record ?? (removed.has(key) ? null : undefined);
}

/**
 * Splits the changes for the first `count` names into slices, reading each change lazily. Maps and Sets iterate in
 * insertion order, so `count` excludes names that are added during the iteration.
 */
function* inSlices<T>(
  names: Iterable<string>,
  count: number,
  changeOf: (name: string) => T | undefined,
  bytesOf: (change: T) => number,
  changesMax = SLICE_CHANGES,
): Generator<T[]> {
  let slice: T[] = [];
  let bytes = 0;
  let left = count;
  for (const name of names) {
    if (left === 0) break;
    left -= 1;
    const change = changeOf(name);
    if (change === undefined) continue;
    slice.push(change);
    bytes += bytesOf(change);
    if (slice.length < changesMax && bytes < SLICE_BYTES) continue;
    yield slice;
    slice = [];
    bytes = 0;
  }
  if (slice.length > 0) yield slice;
}
