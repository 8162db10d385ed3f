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

export interface Copy {
  /** The newest readable record. */
  readonly record?: ReplicaRecord | undefined;
  /** Whether no unreadable part of the folder can hold a record newer than `record` and `unread`. */
  readonly isCertain: boolean;
  /** Set if the folder names a record of the key that cannot be read: its ballot, or none if that is unknown. */
  readonly unread?: Ballot | undefined;
  /** Whether the record was found in a value file without its pointer, so that no checksum covers its key. */
  readonly isUnlinked?: boolean | undefined;
}

export type WalChange =
  | { readonly record: ReplicaRecord | null }
  | { readonly message: OwnerWriteMessage; readonly context: OwnerWriteContext };

export function acceptedOf({ record }: Pick<Copy, 'record'>): Ballot {
  return record?.accepted ?? NO_BALLOT;
}

/** `isLatest` says that no later WAL entry is missing. Otherwise LevelDB may already hold a later change. */
export function withChange(copy: Copy, change: WalChange, isLatest: boolean): Copy {
  if ('record' in change) {
    const record = change.record ?? undefined;
    // A node logs only the header of a record whose value it has found damaged.
    if (isDamaged(record)) return withUnread(copy, record!.accepted, isLatest);
    if (isLatest) return { record, isCertain: true };
    return compareBallots(acceptedOf({ record }), acceptedOf(copy)) > 0 ? { ...copy, record, isUnlinked: false } : copy;
  }
  const { parent, operation } = change.message;
  if (compareBallots(parent, acceptedOf(copy)) < 0) return copy;
  const hasParent = sameBallot(parent, acceptedOf(copy));
  // An unconditional write has the same value and version whatever the unreadable record before it held.
  const empty = { promised: parent, accepted: parent, state: State.absent(0), maxOpTime: 0 };
  const base = hasParent ? copy.record : isSelfContained(operation.mutation) ? empty : undefined;
  const record = base && applyOwnerWrite(base, operation, change.context)?.record;
  if (record === undefined) return withUnread(copy, successor(parent), isLatest);
  return isLatest ? { record, isCertain: true } : { ...copy, record, isUnlinked: false };
}

function withUnread(copy: Copy, ballot: Ballot, isLatest: boolean): Copy {
  return { ...copy, isCertain: isLatest, unread: maxBallot(copy.unread ?? NO_BALLOT, ballot) };
}

function isSelfContained(mutation: Mutation): boolean {
  return !readsState(mutation) && !(mutation.kind === 'put' && mutation.ttlMs === KEEP_EXPIRY);
}
