/** Converts between a Cassandra row and a key's state (its value, version and recent operations). */
import { NO_BALLOT, type Ballot, type Micros } from '../../core/register/ballot.js';
import type { Operation } from '../../core/register/operation.js';
import type { State } from '../../core/register/state.js';
import { formatVersion, versionOf } from '../../core/register/version.js';
import { decodeState, encodeState } from '../wire/state-codec.js';

/** Seconds to retain a deleted or expired value's row. This is much longer than an operation can be retried. */
const TOMBSTONE_RETENTION_S = 3_600;
const DAY_S = 24 * 3_600;
/** Cassandra's maximum TTL. */
const TTL_S_MAX = 20 * 365 * DAY_S;
/**
 * Cassandra rejects a TTL that ends after January 2038, unless its storage compatibility mode is turned off. This time,
 * in seconds since 1970, is a day earlier to allow for clock differences.
 */
const EXPIRY_S_MAX = 2 ** 31 - DAY_S;

/** Separates the operation from the datacenter in a revision. */
const DATACENTER_SEPARATOR = ' in ';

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
export function ballotFromTimestamp(time: Micros): Ballot {
  return time === 0 ? NO_BALLOT : { time, node: 'row', incarnation: '0000000000000001', sub: 0 };
}

export function decodeRow(columns: Readonly<Record<string, unknown>> | undefined): StoredRow {
  const { state, revision = null, written } = columns ?? {};
  return {
    state: state == null ? null : decodeState(state as Uint8Array),
    revision: revision as string | null,
    accepted: ballotFromTimestamp(Number(written ?? 0)),
  };
}

export function encodeStateCell(state: State): Buffer {
  const { buffer, byteOffset, length } = encodeState(state);
  return Buffer.from(buffer, byteOffset, length);
}

/**
 * Returns the row TTL in seconds for a state written at `now`, or 0 for no TTL. A value that outlives Cassandra's
 * limits gets no row TTL, but still expires, because readers check the expiry time in its state.
 */
export function secondsToKeep({ hasValue, expiresAt }: State, now: Micros): number {
  if (hasValue && expiresAt === 0) return 0;
  const livesS = hasValue ? Math.max(0, Math.ceil((expiresAt - now) / 1e6)) : 0;
  const keptS = livesS + TOMBSTONE_RETENTION_S;
  return keptS > TTL_S_MAX || now / 1e6 + keptS > EXPIRY_S_MAX ? 0 : keptS;
}

/**
 * Returns the unique value that an operation stores in the row's `revision` column, which compare-and-set checks. A
 * transaction at LOCAL_SERIAL appends its datacenter.
 */
export function revisionOf({ id }: Pick<Operation, 'id'>, datacenter?: string): string {
  const revision = formatVersion(versionOf(id, 0));
  return datacenter === undefined ? revision : `${revision}${DATACENTER_SEPARATOR}${datacenter}`;
}

/**
 * Returns the row as it counts for a client whose transactions run in `datacenter`, or in all datacenters if undefined.
 * Paxos does not order transactions of different scopes, so a write from another scope counts as last-writer-wins.
 */
export function rowSeenFromDatacenter(datacenter: string | undefined, row: StoredRow): StoredRow {
  const { state, revision } = row;
  if (state === null || state.lww || revision === null) return row;
  const at = revision.indexOf(DATACENTER_SEPARATOR);
  const scope = at < 0 ? undefined : revision.slice(at + DATACENTER_SEPARATOR.length);
  return scope === datacenter ? row : { ...row, state: state.with({ lww: true }) };
}
