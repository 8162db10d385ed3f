/** What one data folder knows about one key, and how the write-ahead log (WAL) changes that. */
import {
  compareBallots,
  maxBallot,
  NO_BALLOT,
  sameBallot,
  successor,
  type Ballot,
} from '../../core/register/ballot.js';
import { isDamaged } from '../../core/register/damaged-record.js';
import { KEEP_EXPIRY, readsState, type Mutation } from '../../core/register/operation.js';
import { applyOwnerWrite, type OwnerWriteContext, type OwnerWriteMessage } from '../../core/register/owner-path.js';
import type { ReplicaRecord } from '../../core/register/register.js';
import { State } from '../../core/register/state.js';

export interface SalvagedCopy {
  /** The newest readable record. */
  readonly record?: ReplicaRecord | undefined;
  /** True if the folder's damaged parts cannot hide a record that is newer than both `record` and `unread`. */
  readonly isCertain: boolean;
  /**
   * The ballot of a record of this key that is known to exist but cannot be read. NO_BALLOT if its ballot is unknown
   * too.
   */
  readonly unread?: Ballot | undefined;
  /** Whether the record was found in a value file without its pointer, so that no checksum covers its key. */
  readonly isUnlinked?: boolean | undefined;
}

export type WalChange =
  | { readonly record: ReplicaRecord | null }
  | { readonly message: OwnerWriteMessage; readonly context: OwnerWriteContext };

export function acceptedBallotOf({ record }: Pick<SalvagedCopy, 'record'>): Ballot {
  return record?.accepted ?? NO_BALLOT;
}

/**
 * Applies a WAL change to a key's copy. `isLatest` is true if no later WAL entry is missing. If it is false, the copy
 * from LevelDB may already be newer than this change.
 */
export function applyWalChange(copy: SalvagedCopy, change: WalChange, isLatest: boolean): SalvagedCopy {
  if ('record' in change) {
    const record = change.record ?? undefined;
    // A node logs only the header of a record whose value it has found damaged.
    if (isDamaged(record)) return withUnreadableRecord(copy, record!.accepted, isLatest);
    if (isLatest) return { record, isCertain: true };
    return compareBallots(acceptedBallotOf({ record }), acceptedBallotOf(copy)) > 0
      ? { ...copy, record, isUnlinked: false }
      : copy;
  }
  const { parent, operation } = change.message;
  if (compareBallots(parent, acceptedBallotOf(copy)) < 0) return copy;
  const hasParent = sameBallot(parent, acceptedBallotOf(copy));
  // If the previous record is unreadable, replay an unconditional write on an empty record: the resulting value and
  // version do not depend on the previous value.
  const empty = { promised: parent, accepted: parent, state: State.absent(0), maxOpTime: 0 };
  const base = hasParent ? copy.record : isSelfContained(operation.mutation) ? empty : undefined;
  const record = base && applyOwnerWrite(base, operation, change.context)?.record;
  if (record === undefined) return withUnreadableRecord(copy, successor(parent), isLatest);
  return isLatest ? { record, isCertain: true } : { ...copy, record, isUnlinked: false };
}

function withUnreadableRecord(copy: SalvagedCopy, ballot: Ballot, isLatest: boolean): SalvagedCopy {
  return { ...copy, isCertain: isLatest, unread: maxBallot(copy.unread ?? NO_BALLOT, ballot) };
}

function isSelfContained(mutation: Mutation): boolean {
  return !readsState(mutation) && !(mutation.kind === 'put' && mutation.ttlMs === KEEP_EXPIRY);
}
