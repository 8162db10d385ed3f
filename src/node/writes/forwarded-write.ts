/**
 * A write that one replica forwards to another. If the target fails or stalls, this node runs the same operation
 * itself, and the first attempt that learns the outcome answers (docs/protocol.md rule 25b).
 */
import type { ErrorCode } from '../../core/errors.js';
import * as refusals from '../../core/requests/refusals.js';
import type { ErrorReply, MutateRequest, Reply } from '../../core/requests/request.js';
import type { PeerAnswer, ReplySink } from '../peers/pending-replies.js';
import type { TickListener } from '../requests/calls-in-progress.js';
import type { WriteContext } from './context.js';
import type { PendingRequest } from '../requests/pending-request.js';
import { distanceMs } from '../requests/replica-distance.js';
import { isInconclusive, Takeover } from '../requests/takeover.js';

export interface ForwardingNode {
  /** Runs the write on this node. */
  coordinate(pending: PendingRequest<MutateRequest>): void;
  /** Forwards the write. Returns false if this node should coordinate it. */
  tryForward(pending: PendingRequest<MutateRequest>): boolean;
}

/** The share of a timeout after which the target counts as stalled. The rest is left for the local attempt. */
const STALL_SHARE = 0.5;
/** Keeps callers with very short timeouts from making this node compete with a healthy target. */
const STALL_MIN_MS = 100;
/** The round trips of a forwarded first write with an idempotency key: one to forward it, and five on the target. */
const IDEMPOTENT_ROUND_TRIPS = 6;
/** The round trips of an ordinary forwarded write: one to forward it, and one for the key's owner to replicate it. */
const ROUND_TRIPS = 2;
/**
 * The fewest round trips to wait before the target counts as stalled: one more than a healthy target needs for a burst
 * of writes to an idle key.
 */
const STALL_MIN_ROUND_TRIPS = 5;

/** Refusals that are specific to the target, so that another coordinator may succeed. */
const TARGET_FAULTS: readonly ErrorCode[] = ['UNAVAILABLE', 'CLOCK_SKEW', 'STALE_EPOCH'];

export class ForwardedWrite implements ReplySink, TickListener {
  #hasStalled = false;
  /** Extra time for a target that waits for a transaction's lock, and may then answer late (rule T7). */
  #extensionMs = 0;
  readonly #takeover: Takeover<MutateRequest>;

  constructor(
    private readonly context: WriteContext,
    private readonly node: ForwardingNode,
    private readonly pending: PendingRequest<MutateRequest>,
    private readonly target: string,
  ) {
    this.#takeover = new Takeover(context, pending, (reply) => this.#end(reply));
  }

  start(): void {
    this.context.calls.begins(this);
    this.context.links.forward(this.target, this.pending.request, this, 0);
  }

  onReply(_token: number, _from: string, answer: PeerAnswer): void {
    if (answer.kind !== 'forwarded') return this.#onTargetFailed(this.#noReplyError());
    const { reply } = answer;
    if (isInconclusive(reply)) {
      if (TARGET_FAULTS.includes(reply.error.code)) return this.#onTargetFailed(reply);
      this.#takeover.forwardFailure = reply;
      if (!reply.error.definite) this.#takeOver();
      return this.#takeover.failIfDone();
    }
    const { ranking } = this.context.links;
    // This node had a quorum, so a target that degrades writes reaches fewer replicas.
    if (reply.kind === 'mutated' && reply.receipt.degraded) ranking.failed(this.target);
    else ranking.served(this.target);
    this.#end(reply);
  }

  tick(nowMs: number): void {
    const { context, pending, target } = this;
    if (this.#takeover.forwardFailure !== undefined) return;
    if (nowMs >= pending.deadlineMs + this.#extensionMs) {
      if (nowMs - pending.startedMs >= STALL_SHARE * context.attemptTimeoutMs()) context.links.ranking.failed(target);
      this.#takeover.forwardFailure = this.#noReplyError();
      this.#takeover.failIfDone();
    } else if (!context.links.reachable(target)) this.#onTargetFailed(this.#noReplyError());
    else if (context.links.ranking.isSetAside(target)) this.#takeover.start((attempt) => this.#routeAgain(attempt));
    else if (!this.#hasStalled && nowMs >= this.#stalledAtMs) this.#onStalled();
  }

  #routeAgain(attempt: PendingRequest<MutateRequest>): void {
    if (!this.node.tryForward(attempt)) this.node.coordinate(attempt);
  }

  /**
   * Takes the write over from a stalled target. If a transaction has locked the key, gives the target more time
   * instead, because this node would wait for the same lock and then compete with the target.
   */
  #onStalled(): void {
    const { context, pending } = this;
    this.#hasStalled = true;
    if (context.replica.cachedNewest(pending.key)?.state?.intent == null) {
      context.links.ranking.failed(this.target);
      this.#takeOver();
    } else this.#extensionMs = Math.min(pending.request.timeoutMs, context.attemptTimeoutMs());
  }

  get #stalledAtMs(): number {
    const { request, startedMs } = this.pending;
    const waitMs = Math.max(STALL_MIN_MS, Math.min(this.context.attemptTimeoutMs(), STALL_SHARE * request.timeoutMs));
    const roundTrips = request.idempotencyKey === null ? ROUND_TRIPS : IDEMPOTENT_ROUND_TRIPS;
    const roundTripMs = distanceMs(this.context, this.target);
    return startedMs + Math.max(waitMs + roundTrips * roundTripMs, STALL_MIN_ROUND_TRIPS * roundTripMs);
  }

  #onTargetFailed(failure: ErrorReply): void {
    this.#takeover.forwardFailure = failure;
    if (failure.error.definite) this.context.links.ranking.failed(this.target);
    this.#takeOver();
    this.#takeover.failIfDone();
  }

  #takeOver(): void {
    this.#takeover.start((attempt) => this.node.coordinate(attempt));
  }

  #noReplyError(): ErrorReply {
    return refusals.outcomeUnknown(`the write was forwarded to ${this.target}, which did not answer`);
  }

  #end(reply: Reply): void {
    this.context.calls.ends(this);
    this.pending.answer(reply);
  }
}
