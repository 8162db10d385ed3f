/**
 * If a request fails because a rebalance is moving its key, retries it on the key's new replicas (docs/protocol.md rule
 * 18).
 */
import { hasUnassignedId } from '../../core/register/assigned-id.js';
import type { ErrorDetails } from '../../core/errors.js';
import { majority, requiredReplicas } from '../../core/level.js';
import { isVoterOrLeaving, MEMBERSHIP_KEY } from '../../core/placement/ring.js';
import type { PendingRequest } from './pending-request.js';
import type { TickListener } from './calls-in-progress.js';
import type { CoordinatorContext } from './coordinator-context.js';
import { reachesMajority } from './key-replicas.js';

/**
 * Fraction of a request's timeout that it may spend waiting for a rebalance to move its key. The rest is left for the
 * retry or the error reply.
 */
const WAITING_SHARE = 0.75;

/**
 * Whether the request lacks a quorum only because a rebalance is replacing one of the key's replicas, and enough nodes
 * are reachable to finish or undo that (docs/protocol.md rule 18f). Such a request waits on the node, because the
 * client would run out of retries too early.
 */
export function awaitsVoteTransfer(
  context: Pick<CoordinatorContext, 'self' | 'links' | 'ring'>,
  { key, replicas, level }: PendingRequest,
  { retryable }: ErrorDetails,
): boolean {
  const { ring, links, self } = context;
  if (!retryable || !ring.isMoving || !ring.isAt(key, replicas)) return false;
  const needed = Math.max(majority(replicas.length), requiredReplicas(level, replicas.length));
  const arc = ring.arcOf(key);
  const there = ring.nodes.filter(
    (node) => isVoterOrLeaving(arc, node) && (node === self.node || links.reachable(node)),
  );
  const voting = there.filter((node) => replicas.includes(node));
  return voting.length < needed && there.length >= needed && reachesMajority(context, ring.replicasOf(MEMBERSHIP_KEY));
}

/** Calls `done` when the key's voters change or the request has waited as long as it may. */
export function whenMoved(
  { ring, calls }: Pick<CoordinatorContext, 'ring' | 'calls'>,
  { key, replicas, startedMs, request }: PendingRequest,
  done: () => void,
): void {
  const waiting: TickListener = {
    tick: (nowMs) => {
      if (ring.isAt(key, replicas) && nowMs < startedMs + request.timeoutMs * WAITING_SHARE) return;
      calls.ends(waiting);
      done();
    },
  };
  calls.begins(waiting);
}

/** Returns the request with its remaining timeout if the key has moved and a retry is possible, else undefined. */
export function retryAfterMove(
  { ring, clock }: Pick<CoordinatorContext, 'ring' | 'clock'>,
  { request, replicas, deadlineMs }: PendingRequest,
  { retryable, definite }: ErrorDetails,
): PendingRequest['request'] | undefined {
  // A second attempt would get another id, and could apply the write twice (docs/protocol.md rule 25d).
  if (!definite && request.kind === 'mutate' && hasUnassignedId(request.operation)) return undefined;
  const timeoutMs = deadlineMs - clock.monotonicMs();
  return retryable && timeoutMs > 0 && !ring.isAt(request.key, replicas) ? { ...request, timeoutMs } : undefined;
}
