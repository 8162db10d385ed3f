/** Keeps increments and their results away from nodes and clients that must not get them (docs/protocol.md rule 26). */
import { isIncrement, isTransaction, type Reply, type Request } from '../../core/request.js';
import type { CoordinatorContext } from './coordinator-context.js';
import type { PendingRequest } from './pending-request.js';

/** Whether the peer can decode the request. */
export function canForwardTo({ links }: CoordinatorContext, peer: string, request: Request): boolean {
  return !isIncrement(request) || links.supports(peer, 'increments');
}

/**
 * Removes an increment's result from the reply to a lookup, unless a node needs it for an idempotency record. A lookup
 * needs no read permission, and may come from an older release.
 */
export function visibleReply({ links }: CoordinatorContext, { request, source }: PendingRequest, reply: Reply): Reply {
  if (!('counter' in reply) || isIncrement(request) || isTransaction(request) || source.origin === 'self') return reply;
  if (source.origin === 'peer' && links.supports(source.connection, 'increments')) return reply;
  return { ...reply, counter: undefined };
}
