/** The messages with which a coordinator reads a key range from a replica (docs/protocol.md rule 22). */
import type { Ballot, Micros } from '../register/ballot.js';
import type { RecordHeader, ReplicaRecord } from '../register/register.js';
import type { StateFields } from '../register/state.js';
import { utf8Length } from '../limits/key-value-limits.js';
import type { KeyRange } from './key-range.js';

/** The encoded size of a row without its key and value. */
const ROW_BYTES = 64;

/** The parts of a state that a scan returns to its caller. */
export type RowContent = Pick<StateFields, 'version' | 'value' | 'encoding' | 'expiresAt' | 'lww'>;

/**
 * Expiry is judged by the clock of the replica that lists the row. A `pending` row has a transaction's pending write.
 */
export const ROW_STATUSES = ['live', 'deleted', 'expired', 'pending'] as const;
export type RowStatus = (typeof ROW_STATUSES)[number];

/** One replica's durable record of a key. A record that holds only a promise has no row. */
export interface RangeRow {
  readonly key: string;
  readonly accepted: Ballot;
  readonly status: RowStatus;
  /** Null unless the row is live, and this replica has an intact value and was chosen to send it. */
  readonly content: RowContent | null;
}

/** A row before expiry is judged: every row with a value is `live`. Its content may be damaged or unread. */
export interface StoredRow extends RangeRow {
  /** 0 if the row never expires. */
  readonly expiresAt: Micros;
  /** The size of the key and the value; an upper bound if the value was not read. */
  readonly bytes: number;
}

/** A position in the sequence of keys that one process of a replica has created. */
export interface CreationMark {
  readonly incarnation: string;
  readonly position: number;
}

/** Asks whether any key in a range has received a value since the mark. */
export interface CreationCheck {
  readonly from: string;
  readonly to: string;
  readonly since: CreationMark;
}

/** The lowest and highest of the keys that were created. */
export interface CreatedBounds {
  readonly first: string;
  readonly last: string;
}

export interface RangeMessage {
  readonly kind: 'range';
  /** May be empty, if only the result of `check` is needed. */
  readonly range: KeyRange;
  /** The maximum number of records to examine. */
  readonly limit: number;
  /**
   * Of these nodes, the first that replicates a key sends its value.
   * With `digestOnly`, a non-empty list only tells the replica that the scan reads values.
   */
  readonly valuesFrom: readonly string[];
  /** If true, the reply has a digest instead of the rows. */
  readonly digestOnly: boolean;
  readonly check: CreationCheck | null;
}

export interface RangeReply {
  readonly kind: 'rows';
  /** The rows in scan order. Empty if the reply has a digest. */
  readonly rows: readonly RangeRow[];
  readonly digest: Uint32Array | null;
  /** The last key examined; null at the end of the range. */
  readonly through: string | null;
  /**
   * The replica's position in its sequence of created keys, noted before the rows were read. Any new key that the rows
   * lack was therefore created after this position.
   */
  readonly mark: CreationMark;
  /**
   * False if the replica could not run the request's `check`, because its history of created keys no longer reaches
   * back to `check.since`.
   */
  readonly isChecked: boolean;
  /** The keys that `check` found, or null if there are none. */
  readonly created: CreatedBounds | null;
}

/** Returns undefined for a record that holds only a promise. The row has content only if `record` is given. */
export function storedRowOf(
  key: string,
  { accepted, state }: RecordHeader,
  record: ReplicaRecord | undefined,
): StoredRow | undefined {
  if (state === null) return undefined;
  const bytes = utf8Length(key) + state.valueLength;
  if (state.hasPendingWrite) return { key, accepted, status: 'pending', content: null, expiresAt: 0, bytes };
  if (!state.hasValue) return { key, accepted, status: 'deleted', content: null, expiresAt: 0, bytes };
  const content = record?.state?.isDamaged === false ? record.state : null;
  return { key, accepted, status: 'live', content, expiresAt: state.expiresAt, bytes };
}

/** Returns an upper bound on the encoded size of the rows. */
export function rowsBytes(rows: readonly RangeRow[]): number {
  return rows.reduce((sum, { key, content }) => sum + ROW_BYTES + utf8Length(key) + (content?.value?.length ?? 0), 0);
}
