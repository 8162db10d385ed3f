/** What a node keeps and sends, as bytes. */
import type { Ballot } from '../core/register/ballot.js';
import type { Conflict } from '../core/repair/conflict-ledger.js';
import type { FollowContext, FollowMessage } from '../core/register/owner-path.js';
import type { KeptHint } from '../core/repair/hints.js';
import type { Record } from '../core/register/register.js';

export interface Follows {
  readonly context: FollowContext;
  readonly messages: readonly FollowMessage[];
}

/** An owner's writes, with what `pack` made of them. */
export interface PackedFollows extends Follows {
  readonly packed: Uint8Array;
}

/** What a frame of an owner's writes is on the wire, and in the logs of all who take it in. */
export interface FollowCodec {
  pack(follows: Follows): Uint8Array;
  /** Throws for anything that `pack` did not make. */
  unpack(bytes: Uint8Array): Follows;
}

/**
 * How a record is read from memory; a busy key's window is several times its value. `whole`: a copy of all of it.
 * `windowless`: a copy with an empty window, to be shown to a reader and nobody else. `lent`: nothing is copied, so value and
 * window may not be looked at once any record has changed.
 */
export type Reading = 'whole' | 'windowless' | 'lent';

/** A record as bytes: on disk with a checksum, in memory without. */
export interface RecordCodec {
  /** Short-lived bytes: write them out or copy them. Throws for a record that cannot be. */
  encode(record: Record): Uint8Array;
  /** Keeps nothing of `bytes`. Throws for what was not encoded so. */
  decode(bytes: Uint8Array): Record;
  /** How many bytes `write` takes. */
  sizeOf(record: Record): number;
  /** Throws for a record that cannot be. */
  write(record: Record, bytes: Uint8Array, at: number): void;
  /** What `write` has put there in this process, which is trusted. */
  read(bytes: Uint8Array, at: number, end: number, reading: Reading): Record;
  /** The same of its accepted ballot alone. */
  readAccepted(bytes: Uint8Array, at: number): Ballot;
}

/** What a node notes beside its records, as bytes. Unpacking throws for what was not packed so. */
export interface NoteCodec {
  packHint(hint: KeptHint): Uint8Array;
  unpackHint(bytes: Uint8Array): KeptHint;
  packConflict(conflict: Conflict): Uint8Array;
  unpackConflict(bytes: Uint8Array): Conflict;
}
