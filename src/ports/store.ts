import { LARGE_VALUE_BYTES_MIN } from '../core/defaults.js';
import type { Micros } from '../core/register/ballot.js';
import type { KeyRange } from '../core/scan/key-range.js';
import type { RecordHeader, ReplicaRecord } from '../core/register/register.js';
import type { KeyEvent } from '../core/watch/key-events.js';

export interface StoreEntry {
  readonly key: string;
  readonly record: ReplicaRecord;
}

/** Whether the store may append the record to a file. Writing such records in key order keeps scans sequential. */
export function hasLargeValue(record: ReplicaRecord | null): boolean {
  return (record?.state?.valueLength ?? 0) >= LARGE_VALUE_BYTES_MIN;
}

/** A key's new record, or null to purge it (docs/protocol.md rule 17). */
export interface StoreChange {
  readonly key: string;
  readonly record: ReplicaRecord | null;
  /** True if the key has a value both before and after, so that key listings are unaffected. */
  readonly overwrites?: boolean;
  /** True if watchers need not hear of the change, such as a transaction's lock. */
  readonly keepsValue?: boolean;
  /** What the change did to the key, in order. Absent for a record that is only copied. */
  readonly events?: readonly KeyEvent[];
}

/**
 * The namespaces of a node's metadata entries, each sorted by name: `meta` (node state), `hint` (hinted handoff),
 * `conflict` (conflict ledger), `place` (Merkle leaf index and tombstone index), `tombstone` (empty once a store is
 * migrated) and `log` (WAL checkpoint, key filter and record summary). Stored data names a space by its index.
 */
export const METADATA_SPACES = ['meta', 'hint', 'conflict', 'place', 'tombstone', 'log'] as const;
export type MetadataSpace = (typeof METADATA_SPACES)[number];

export interface MetadataEntry {
  readonly name: string;
  readonly bytes: Uint8Array;
}

export interface MetadataChange {
  readonly space: MetadataSpace;
  readonly name: string;
  /** Null deletes the entry. */
  readonly bytes: Uint8Array | null;
}

/** A batch of replicated operations. The WAL stores its wire bytes instead of the resulting records. */
export interface StoreFrame {
  readonly bytes: Uint8Array;
  /** The records that result from applying the batch of operations, used to serve reads. */
  readonly changes: readonly StoreChange[];
}

/**
 * Reapplies a logged batch of operations during write-ahead log replay. Records newer than the batch are left
 * unchanged. A frame never creates a key, which the key filter relies on.
 */
export interface FrameReplay {
  keysOf(bytes: Uint8Array): readonly string[];
  replay(bytes: Uint8Array, recordOf: (key: string) => ReplicaRecord | undefined): readonly StoreChange[];
}

/**
 * A set of changes that is written atomically. If a key is in both `frames` and `records`, the entry in `records` wins.
 */
export interface StoreBatch {
  readonly frames?: readonly StoreFrame[];
  readonly records: readonly StoreChange[];
  readonly metadata: readonly MetadataChange[];
  /** Only a {@link LoggedStore} accepts these. `summary` includes their effect. */
  readonly copied?: readonly CopiedPage[] | undefined;
  /** A batch without this field invalidates the saved summary. */
  readonly summary?: SummaryChange | undefined;
}

/**
 * New records of a bulk copy, with their index entries. A page is written atomically, but possibly after its batch, so
 * a crash can keep the batch without it. Its keys must have no record, and must not change until `done` is called.
 */
export interface CopiedPage {
  readonly records: readonly StoreEntry[];
  readonly metadata: readonly MetadataChange[];
  /** Called once the page is durable. It is not called if the batch fails. */
  readonly done: (error: Error | null) => void;
}

/** The effect of a batch on the record summary (see {@link SummaryStore}). */
export interface SummaryChange {
  readonly delta: Uint8Array;
  /** The whole summary after the batch. From the next checkpoint on, it replaces all deltas so far. */
  readonly snapshot?: Uint8Array | undefined;
}

/**
 * Keeps the record summary (the Merkle trees and counts, as opaque bytes) consistent with the records across crashes.
 */
export interface SummaryStore {
  /** Whether there is no valid snapshot, or the deltas have outgrown it. */
  needsSnapshot(): boolean;
  /** Returns, once, the snapshot and deltas that describe the records at startup. Empty if none are valid. */
  takeRecovered(): readonly Uint8Array[];
  /** Sets the snapshot without a write. No write may be in flight. */
  replace(snapshot: Uint8Array): void;
}

export interface RecordPage {
  readonly entries: readonly StoreEntry[];
  readonly more: boolean;
}

/** The records at the start of a key range, in scan order. */
export interface RangePage<Entry = StoreEntry> {
  readonly entries: readonly Entry[];
  /** The last key examined; null at the end of the range. */
  readonly through: string | null;
}

export const NO_ENTRIES: RangePage<never> = { entries: [], through: null };

export interface HeaderQuery {
  /** The maximum number of keys. */
  readonly limit: number;
  /** Selects the keys whose whole record is needed too. No other value is read. It must have no side effects. */
  readonly selects?: ((key: string) => boolean) | undefined;
  /** The page may end once the selected records exceed this size. Without `selects`, all records count. */
  readonly bytesMax?: number | undefined;
  /** Makes all records count for `bytesMax`, so that the end of the page does not depend on `selects`. */
  readonly countsAll?: boolean | undefined;
  /**
   * Keys, in scan order, that the caller merges into the page before it cuts the page at `limit`. The store need not
   * select the records that they displace, which the next page would read again.
   */
  readonly mergedKeys?: readonly string[] | undefined;
}

export interface HeaderEntry {
  readonly key: string;
  readonly header: RecordHeader;
  /** The whole record, with its operation window, if the key is selected. */
  readonly record: ReplicaRecord | undefined;
}

/** An entry of the expiry index. Its time is the state's `sweepAt`, so it also lists the locks of transactions. */
export interface Expiry {
  readonly key: string;
  readonly expiresAt: Micros;
}

/** An error-first callback that is called exactly once. */
export type Done<T> = (error: Error | null, result: T) => void;

export interface FileCheck {
  /** The amount that was read. */
  readonly bytes: number;
  /** Describes any damage to the file that may make the ballots of its records unreadable. */
  readonly damage?: string | undefined;
  /** The error of a failed read, as opposed to a wrong checksum. The file may then be intact. */
  readonly cause?: unknown;
  /** True if the file had been deleted or replaced while it was open, and its records have been written again. */
  readonly wasRewritten?: boolean | undefined;
}

/** Checks a store's files for damage that a read of its records does not reveal. */
export interface StoreFiles {
  /** Returns the names of the files that are in use now. */
  list(): readonly string[];
  /** Checks one file for damage. Reports no damage if the store has stopped using the file since `list` was called. */
  check(name: string, done: Done<FileCheck>): void;
  /** Whether a read failed because damage has made the ballots of records unreadable. Other errors may be temporary. */
  isDamage(error: Error): boolean;
}

/**
 * Durable records of one node. Every implementation passes test/conformance/store.ts. A record whose content is lost is
 * returned with a damaged state (docs/protocol.md rule 28); damage that also hides a record's ballots is an error.
 */
export interface Store {
  /** True if opening the store showed that some of its records may be damaged. */
  readonly mayBeDamaged?: boolean | undefined;
  /** Undefined if the store has no open files. */
  readonly files?: StoreFiles | undefined;
  /** Undefined if the store cannot save a summary. */
  readonly summary?: SummaryStore | undefined;
  /** Reads one record per key, or undefined for a missing key. Sees every completed write. */
  read(keys: readonly string[], done: Done<readonly (ReplicaRecord | undefined)[]>): void;
  /** Like {@link read}, at a cost that does not depend on the size of the values. */
  readHeaders(keys: readonly string[], done: Done<readonly (RecordHeader | undefined)[]>): void;
  /** Writes the batch atomically, and calls back after it is synced to disk (docs/protocol.md rule 3). */
  write(batch: StoreBatch, done: (error: Error | null) => void): void;
  /**
   * Reads the headers at the start of a range, including those of records that hold only a promise. Sees
   * every completed write. No value is read unless the query selects it.
   */
  headers(range: KeyRange, query: HeaderQuery, done: Done<RangePage<HeaderEntry>>): void;
  /**
   * Pages through all records in key order, including tombstones and records with only a Paxos promise. Pass '' as
   * `after` to start. A page of large records may be shorter than `limit`.
   */
  scan(after: string, limit: number, done: Done<RecordPage>): void;
  /** Pages through the metadata entries with this name prefix, in byte order. Pass '' as `after` to start. */
  metadata(
    space: MetadataSpace,
    prefix: string,
    after: string,
    limit: number,
    done: Done<readonly MetadataEntry[]>,
  ): void;
  /**
   * Pages through the expiry index up to `until`, ordered by time and key. Pass null as `after` to start. Entries are
   * written atomically with their records but may be outdated. Records older than the index have no entry.
   */
  expiring(after: Expiry | null, until: Micros, limit: number, done: Done<readonly Expiry[]>): void;
  /** Deletes outdated expiry index entries. Ordered with writes, so a later write can add an entry again. */
  forgetExpiries(expiries: readonly Expiry[], done: (error: Error | null) => void): void;
  close(): Promise<void>;
}

/** A store backed by a write-ahead log. */
export interface LoggedStore extends Store {
  /** The position of the last synced WAL entry. */
  readonly position: number;
  /** Why the store makes no progress, while it repeats an operation that failed transiently. */
  readonly stall?: string | undefined;
  /** Makes operations fail if they stay stalled. A stopping node calls this before it waits for its writes. */
  limitRetries?(): void;
  /** Whether memory alone shows that the key has no record. False means that only a read can tell. */
  isKnownAbsent?(key: string): boolean;
}
