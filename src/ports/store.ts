import type { Micros } from '../core/register/ballot.js';
import type { KeyPage, KeyRange } from '../core/scan/key-range.js';
import type { Record } from '../core/register/register.js';

export interface StoreEntry {
  readonly key: string;
  readonly record: Record;
}

/** What a record becomes; null: it is removed (PROTOCOL.md rule 17). */
export interface StoreChange {
  readonly key: string;
  readonly record: Record | null;
  /** True: the key had a value and has one now, so that listings of keys are as they were. */
  readonly overwrites?: boolean;
}

/**
 * What a node keeps besides its records, in name order within a space: `meta` its own facts, `hint` writes kept for
 * others, `conflict` the ledger, `place` where each key stands in its Merkle tree,
 * `tombstone` keys that were deleted, `log` up to where the log has been brought over.
 */
export const NOTE_SPACES = ['meta', 'hint', 'conflict', 'place', 'tombstone', 'log'] as const;
export type NoteSpace = (typeof NOTE_SPACES)[number];

export interface Note {
  readonly name: string;
  readonly bytes: Uint8Array;
}

export interface NoteChange {
  readonly space: NoteSpace;
  readonly name: string;
  /** null: it is removed. */
  readonly bytes: Uint8Array | null;
}

/** Writes that came together, and are logged as they came instead of the records that they made. */
export interface StoreFrame {
  readonly bytes: Uint8Array;
  /** The records that were made, for whoever reads. */
  readonly changes: readonly StoreChange[];
}

/**
 * Makes the records of a frame again when a log is replayed. What is there may be newer than the frame, as the store
 * behind the log is: then nothing changes.
 */
export interface FrameReplay {
  keysOf(bytes: Uint8Array): readonly string[];
  replay(bytes: Uint8Array, recordOf: (key: string) => Record | undefined): readonly StoreChange[];
}

/** Frames come first: a key that was changed otherwise too is among the records, with its newest one. */
export interface StoreBatch {
  readonly frames?: readonly StoreFrame[];
  readonly records: readonly StoreChange[];
  readonly notes: readonly NoteChange[];
}

export interface RecordPage {
  readonly entries: readonly StoreEntry[];
  readonly more: boolean;
}

/** Says that a record of this key was written whose value expires at this time. */
export interface Expiry {
  readonly key: string;
  readonly expiresAt: Micros;
}

/** Called back once: with what was asked for, or with why there is none. */
export type Done<T> = (error: Error | null, result: T) => void;

/** Durable records of one node. Every implementation passes test/conformance/store.ts. */
export interface Store {
  /** One record for each key, in order; undefined where there is none. Sees every write that has called back. */
  read(keys: readonly string[], done: Done<readonly (Record | undefined)[]>): void;
  /** All of the batch or nothing, synced to disk before it calls back (PROTOCOL.md rule 3). */
  write(batch: StoreBatch, done: (error: Error | null) => void): void;
  /** The keys of a range, in its order, that are found among the next `limit` records, mere promises counted too. */
  list(range: KeyRange, limit: number, done: Done<KeyPage>): void;
  /** Every record, tombstones and mere promises too, in byte order of the keys, after `after` ('': from the beginning). */
  scan(after: string, limit: number, done: Done<RecordPage>): void;
  /** Notes of one space whose names begin with `prefix`, in byte order, after `after`: one of them, or '' for all. */
  notes(space: NoteSpace, prefix: string, after: string, limit: number, done: Done<readonly Note[]>): void;
  /**
   * Values that expire at `until` or before, by time and then by key, after `after` (null: from the beginning). Each is
   * as durable as the record it was written with. One that is out of date, since the record has changed, may still be
   * among them; records written before stores kept expiries are not.
   */
  expiring(after: Expiry | null, until: Micros, limit: number, done: Done<readonly Expiry[]>): void;
  /** Drops expiries that are out of date, in order with the writes: a later write brings them back. */
  forgetExpiries(expiries: readonly Expiry[], done: (error: Error | null) => void): void;
  close(): Promise<void>;
}

/** A store whose writes are entries of a log. */
export interface LoggedStore extends Store {
  /** Every entry of the log up to this one is synced. */
  readonly position: number;
}
