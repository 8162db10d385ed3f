/** Binary codecs for the data that a node stores and replicates. */
import type { Ballot } from '../core/register/ballot.js';
import type { Conflict } from '../core/repair/conflict-ledger.js';
import type { OwnerWriteContext, OwnerWriteMessage } from '../core/register/owner-path.js';
import type { StoredHint } from '../core/repair/hints.js';
import type { ReplicaRecord } from '../core/register/register.js';

export interface OwnerWrites {
  readonly context: OwnerWriteContext;
  readonly messages: readonly OwnerWriteMessage[];
}

/** A batch of consensus writes that skip the prepare round, together with its encoded bytes. */
export interface PackedOwnerWrites extends OwnerWrites {
  readonly packed: Uint8Array;
}

/**
 * Encodes a batch of consensus writes that skip the prepare round. The same bytes are sent to replicas and appended to
 * their write-ahead logs.
 */
export interface OwnerWriteCodec {
  pack(ownerWrites: OwnerWrites): Uint8Array;
  /** Throws if the bytes are malformed. */
  unpack(bytes: Uint8Array): OwnerWrites;
}

/**
 * How much of a cached record to copy, since a busy key's operation window is several times the size of its value.
 *
 * - `full`: a full copy.
 * - `windowless`: a copy with an empty window, only for serving reads.
 * - `lent`: no copy. The value and window become invalid as soon as any record changes.
 */
export type RecordReadMode = 'full' | 'windowless' | 'lent';

/** Encodes records for disk (`encode`, with a checksum) and for the cache (`write`, without one). */
export interface RecordCodec {
  /** Returns a buffer that the next call overwrites. Throws for an invalid record. */
  encode(record: ReplicaRecord): Uint8Array;
  /** Returns a record that shares no memory with `bytes`. Throws if they are corrupt. */
  decode(bytes: Uint8Array): ReplicaRecord;
  /** Returns the number of bytes that `write` needs. */
  sizeOf(record: ReplicaRecord): number;
  /** Encodes the record at offset `at`. Throws for an invalid record. */
  write(record: ReplicaRecord, bytes: Uint8Array, at: number): void;
  /** Decodes, without validation, a record that this process encoded with `write`. */
  read(bytes: Uint8Array, at: number, end: number, reading: RecordReadMode): ReplicaRecord;
  /** Like `read`, but decodes only the accepted ballot. */
  readAccepted(bytes: Uint8Array, at: number): Ballot;
}

/** Encodes hints and conflict ledger entries. Unpacking throws on malformed input. */
export interface MetadataCodec {
  packHint(hint: StoredHint): Uint8Array;
  unpackHint(bytes: Uint8Array): StoredHint;
  packConflict(conflict: Conflict): Uint8Array;
  unpackConflict(bytes: Uint8Array): Conflict;
}
