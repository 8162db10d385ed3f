/** Keeps increments and their results away from nodes and clients that must not get them (docs/protocol.md rule 26). */
import { computedWritesUnsupported, incrementUnsupported } from '../../core/requests/refusals.js';
import { hasComputedWrite } from '../../core/register/operation.js';
import { isIncrement, isTransaction, type Reply, type Request } from '../../core/requests/request.js';
import type { WireFeature } from '../../core/wire-version.js';
import type { PeerContext } from './coordinator-context.js';
import type { PendingRequest } from './pending-request.js';

/** Returns the feature that a node needs to compute the request's writes, if there is one. */
export function requiredWireFeature(request: Request): WireFeature | undefined {
  if (request.kind !== 'mutate') return undefined;
  if (isIncrement(request)) return 'increments';
  return hasComputedWrite(request.operation.mutation) ? 'computedWrites' : undefined;
}

/** Whether the peer can decode the request. */
export function canForwardTo({ links }: PeerContext, peer: string, request: Request): boolean {
  const feature = requiredWireFeature(request);
  return feature === undefined || links.supports(peer, feature);
}

/** Returns the refusal of a request that no reachable replica can decode. */
export function unsupportedReply(request: Request): Reply {
  return isIncrement(request) ? incrementUnsupported() : computedWritesUnsupported();
}

/** Removes an increment's result from the reply to a client's look-up, which needs no read permission. */
export function visibleReply({ request, source }: PendingRequest, reply: Reply): Reply {
  if (!('counter' in reply) || isIncrement(request) || isTransaction(request)) return reply;
  return source.origin === 'client' ? { ...reply, counter: undefined } : reply;
}
