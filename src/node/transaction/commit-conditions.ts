/** What a commit needs in order to get an answer: a majority of its slot, and time (docs/protocol.md rule T17). */
import { definiteError, explain } from '../../core/errors.js';
import { majority } from '../../core/level.js';
import type { ErrorReply } from '../../core/requests/request.js';
import { shortfallOf } from '../writes/consensus-reply.js';
import { reachesMajority } from '../requests/key-replicas.js';
import type { TransactionContext } from './context.js';
import type { PendingRequest } from '../requests/pending-request.js';
import { distanceMs, quorumDistanceMs } from '../requests/replica-distance.js';
import type { SlotStore } from './slots.js';

/** Covers a commit that is slower than usual. */
const RESERVE_MS = 500;
const RESERVE_SHARE = 0.2;
/** A prepare and an accept. */
const COMMIT_ROUND_TRIPS = 2;

/** Returns how much of a transaction's timeout is kept for its commit, and for the reply to a forwarding node. */
export function commitReserveMs(
  { context, slots }: { readonly context: TransactionContext; readonly slots: SlotStore },
  { request, replicas, source }: PendingRequest,
): number {
  const roundsMs = COMMIT_ROUND_TRIPS * quorumDistanceMs(context, replicas, majority(replicas.length));
  const hopMs = source.origin === 'peer' ? distanceMs(context, source.connection) : 0;
  // Cap the estimate from recent commit times. Only a commit updates that average, so a high value could otherwise use
  // up the whole timeout and prevent all further commits.
  const recentMs = Math.min(2 * slots.writeMs, RESERVE_SHARE * request.timeoutMs);
  // A wait in the node's queue does not shorten the way back to the client.
  const marginMs = Math.min(RESERVE_MS, RESERVE_SHARE * (request.timeoutMs + (source.waitedMs ?? 0)));
  return Math.max(roundsMs, recentMs) + hopMs + marginMs;
}

/** Returns an error if the transaction's slot has no majority. Nobody could recover the locks of its commit. */
export function slotRefusal(context: TransactionContext, pending: PendingRequest): ErrorReply | undefined {
  if (reachesMajority(context, pending.replicas)) return undefined;
  const { received, missing } = shortfallOf(context, pending, 0);
  const required = majority(pending.replicas.length);
  const cause =
    `the transaction needs ${required} of the replicas that record its commit, and ${received} can be reached; ` +
    `missing: ${missing.join(', ')}`;
  const text = explain(cause, 'Nothing was done', 'Try again, or wait until they are back');
  return { kind: 'error', error: { ...definiteError('UNAVAILABLE', text, true), required, received, missing } };
}
