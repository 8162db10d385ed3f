/** Converts between a Cassandra row and a key's state (its value, version and recent operations). */
import { NO_BALLOT, type Ballot, type Micros } from '../../core/register/ballot.js';
import type { Operation } from '../../core/register/operation.js';
import type { State } from '../../core/register/state.js';
import { formatVersion, versionOf } from '../../core/register/version.js';
import { decodeState, encodeState } from '../wire/state-codec.js';

/** Seconds to retain a deleted or expired value's row. This is much longer than an operation can be retried. */
const DELETED_FOR_S = 3_600;
/** Cassandra's maximum TTL. A longer-lived value gets no row TTL; readers check the expiry time in its state. */
const TTL_S_MAX = 20 * 365 * 24 * 3_600;

/** The decoded row of one key. */
export interface StoredRow {
  /** Null if the row does not exist or has expired. */
  readonly state: State | null;
  /** Identifies the row's last write, for compare-and-set. Null if there is no row. */
  readonly revision: string | null;
  /** The row's Cassandra write timestamp, converted to a ballot (Fulcrum's type for ordering writes). */
  readonly accepted: Ballot;
}

/** Converts a write timestamp to a ballot. The other fields are constant because Cassandra orders by timestamp only. */
export function acceptedAt(time: Micros): Ballot {
  return time === 0 ? NO_BALLOT : { time, node: 'row', incarnation: '0000000000000001', sub: 0 };
}

export function rowOf(columns: Readonly<Record<string, unknown>> | undefined): StoredRow {
  const { state, revision = null, written } = columns ?? {};
  return {
    state: state == null ? null : decodeState(state as Uint8Array),
    revision: revision as string | null,
    accepted: acceptedAt(Number(written ?? 0)),
  };
}

export function stateCell(state: State): Buffer {
  const { buffer, byteOffset, length } = encodeState(state);
  return Buffer.from(buffer, byteOffset, length);
}

/** Returns the row TTL in seconds for a state written at `now`, or 0 for no TTL. */
export function secondsToKeep({ hasValue, expiresAt }: State, now: Micros): number {
  if (hasValue && expiresAt === 0) return 0;
  const livesS = hasValue ? Math.max(0, Math.ceil((expiresAt - now) / 1e6)) : 0;
  return livesS + DELETED_FOR_S > TTL_S_MAX ? 0 : livesS + DELETED_FOR_S;
}

/** Returns the unique value that an operation stores in the row's `revision` column, which compare-and-set checks. */
export function revisionOf({ id }: Pick<Operation, 'id'>): string {
  return formatVersion(versionOf(id, 0));
}
