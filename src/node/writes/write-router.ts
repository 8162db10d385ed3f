/**
 * Sends the consensus writes of a key to one replica, so that coordinators do not compete (docs/protocol.md rule 25).
 */
import { ATTEMPT_TIMEOUT_MS } from '../../core/defaults.js';
import { countBits, majority, requiredReplicas } from '../../core/level.js';
import { withTtlStart } from '../../core/peers/time-rules.js';
import * as refusals from '../../core/requests/refusals.js';
import { hasPlaceholderId, hasUnassignedId } from '../../core/register/assigned-id.js';
import type { Micros } from '../../core/register/ballot.js';
import { isTransaction, type MutateRequest } from '../../core/requests/request.js';
import { unreachableMaskOf } from '../requests/key-replicas.js';
import type { WriteContext } from './context.js';
import { ForwardedWrite, type ForwardingNode } from './forwarded-write.js';
import type { PendingRequest } from '../requests/pending-request.js';
import { distanceMs, quorumDistanceMs } from '../requests/replica-distance.js';

/** From this round-trip time, a write in a burst can outlast a client's attempt timeout. */
const FAR_ROUND_TRIP_MS = 180;
/**
 * The minimum timeout of a write to distant replicas, in round trips. It is twice the four that a write needs in a
 * burst on an idle key: one for forwarding, two for the burst's first write, and one for itself.
 */
const DISTANT_PEER_TIMEOUT_ROUND_TRIPS = 8;
/**
 * The round-trip time from which a replica may be skipped as too slow for a request's timeout. Nearer replicas are not
 * skipped, so that callers with very short timeouts do not make coordinators compete.
 */
const SKIP_ROUND_TRIP_MIN_MS = 300;
/** A hop and one round at a distant replica may take one attempt timeout, or this share of a longer timeout. */
const FORWARD_TIMEOUT_SHARE = 0.3;

type PendingWrite = PendingRequest<MutateRequest>;

export class WriteRouter implements ForwardingNode {
  /** @param execute - coordinates a write on this node */
  constructor(
    private readonly context: WriteContext,
    private readonly execute: (pending: PendingWrite) => void,
  ) {}

  /**
   * Extends the timeout of a client's write to distant replicas. The client still accepts a late reply, whereas its
   * retry may find that the write has left the deduplication window.
   */
  allowForDistance(pending: PendingWrite): PendingWrite {
    const { context } = this;
    const { request, replicas } = pending;
    if (!isRouted(context, pending) || replicas.every((id) => distanceMs(context, id) < FAR_ROUND_TRIP_MS))
      return pending;
    // A transaction waits for locks as long as it may, so it must know when its caller stops waiting (rule T17).
    if (isTransaction(request)) return pending;
    const first = context.links.ranking.coordinator(replicas);
    if (first === undefined) return pending;
    const quorumMs = quorumDistanceMs(context, replicas, quorumSize(pending));
    const roundTripMs = Math.max(context.links.clocks.baseRoundTripMs(first), quorumMs);
    if (roundTripMs < FAR_ROUND_TRIP_MS || !canAnswerInTime(roundTripMs, request)) return pending;
    const timeoutMs = Math.max(request.timeoutMs, Math.ceil(DISTANT_PEER_TIMEOUT_ROUND_TRIPS * roundTripMs));
    return pending.attempt({ ...request, timeoutMs }, (reply) => pending.answer(reply));
  }

  /** Forwards a write to a key that this node replicates. Returns false if this node should coordinate it. */
  tryForward(pending: PendingWrite): boolean {
    const target = this.#targetOf(pending);
    if (target !== undefined) new ForwardedWrite(this.context, this, pending, target).start();
    return target !== undefined;
  }

  coordinate(pending: PendingWrite): void {
    const { operation, idempotencyKey } = pending.request;
    if (!hasPlaceholderId(operation)) this.execute(pending);
    else if (hasUnassignedId(operation) && idempotencyKey === null) this.#assignId(pending, 0);
    else pending.answer(refusals.tooOld(operation.id.time));
  }

  #targetOf(pending: PendingWrite): string | undefined {
    const { context } = this;
    const { replicas } = pending;
    const { node } = context.self;
    if (context.links.ranking.primary(replicas) === node || !isRouted(context, pending)) return undefined;
    // Without a quorum, this node refuses or degrades the write itself.
    const reachable = replicas.length - countBits(unreachableMaskOf(context, replicas));
    if (reachable < quorumSize(pending)) return undefined;
    const target = context.links.ranking.coordinator(replicas, (id) => id === node || this.#isUsable(id, pending))!;
    return target === node ? undefined : target;
  }

  #isUsable(replica: string, { request }: PendingWrite): boolean {
    const { links } = this.context;
    const roundTripMs = links.clocks.baseRoundTripMs(replica);
    if (roundTripMs >= SKIP_ROUND_TRIP_MIN_MS && !canAnswerInTime(roundTripMs, request)) return false;
    return links.canSend(replica);
  }

  #assignId(pending: PendingWrite, floor: Micros): void {
    const { mint, links, clock } = this.context;
    const { request, key, deadlineMs } = pending;
    const operation = { ...request.operation, id: mint.mint(key, links.now(), floor) };
    const attempt = pending.attempt(withTtlStart({ ...request, operation }, links.clocks.read()), (reply) => {
      const newFloor = reply.kind === 'error' && reply.error.code === 'TOO_OLD' ? reply.error.floor : undefined;
      if (newFloor === undefined || clock.monotonicMs() >= deadlineMs) pending.answer(reply);
      else this.#assignId(pending, newFloor);
    });
    this.execute(attempt);
  }
}

/** Whether the write is a client's, runs by consensus and has not been forwarded yet. */
function isRouted({ shapes }: WriteContext, { source: { origin }, request }: PendingWrite): boolean {
  return request.operation.form === 'lww' ? origin !== 'peer' && !shapes.hasLwwWrites : origin === 'client';
}

function quorumSize({ level, replicas }: PendingWrite): number {
  return Math.max(majority(replicas.length), requiredReplicas(level, replicas.length));
}

/** Whether a round can finish at this distance, and the request has time for a hop and one round. */
function canAnswerInTime(roundTripMs: number, { timeoutMs }: MutateRequest): boolean {
  const allowedMs = Math.max(Math.min(timeoutMs, ATTEMPT_TIMEOUT_MS), FORWARD_TIMEOUT_SHARE * timeoutMs);
  return roundTripMs < ATTEMPT_TIMEOUT_MS && 2 * roundTripMs < allowedMs;
}
