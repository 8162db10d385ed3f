/** Lets a transaction find out whether a key without a state was collected between two reads (rule T15). */
import { isNoBallot } from '../../core/register/ballot.js';
import type { GetRequest } from '../../core/requests/request.js';
import type { ReadContext } from './context.js';
import type { PendingRequest } from '../requests/pending-request.js';

/**
 * Returns a read that adds this replica's ballot floor to its reply, if the key still has no state here when the read
 * ends. A purge needs the tombstone on every replica, so this one would have the tombstone or a higher floor.
 */
export function withBallotFloorInReply(
  { replica, links, ring }: ReadContext,
  pending: PendingRequest<GetRequest>,
): PendingRequest<GetRequest> {
  const { key, replicas, request } = pending;
  return pending.attempt(request, (reply) => {
    if (reply.kind !== 'value' || !isNoBallot(reply.accepted)) return pending.answer(reply);
    replica.newest(key, ({ state }) => {
      if (state !== null || !ring.isAt(key, replicas)) return pending.answer(reply);
      const floor = { ballot: replica.floor, epoch: links.epochs.config };
      replica.whenWritten(() => pending.answer({ ...reply, floor }));
    });
  });
}
