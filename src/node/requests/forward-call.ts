/** Forwards a request for a key that this node does not replicate to the key's first reachable replica. */
import { withoutReservation } from '../../core/reservation.js';
import { withoutNestedClaim } from '../../core/nested-failure.js';
import type { Reply } from '../../core/request.js';
import type { PeerAnswer, ReplySink } from '../peers/pending-replies.js';
import type { PendingRequest } from './pending-request.js';
import * as refusals from '../../core/refusals.js';
import type { Ticking, CoordinatorContext } from './coordinator-context.js';
import { canForwardTo } from './increment-support.js';

export class ForwardCall implements ReplySink, Ticking {
  readonly #context: CoordinatorContext;
  readonly #pending: PendingRequest;

  constructor(context: CoordinatorContext, pending: PendingRequest) {
    this.#context = context;
    this.#pending = pending;
  }

  start(): void {
    const { links, calls } = this.#context;
    const { replicas, level, request } = this.#pending;
    const target = replicas.find((id) => links.reachable(id) && canForwardTo(this.#context, id, request));
    if (target !== undefined) {
      calls.begins(this);
      links.forward(target, links.supports(target, 'reservations') ? request : withoutReservation(request), this, 0);
    } else if (replicas.some((id) => links.reachable(id))) this.#pending.answer(refusals.incrementUnsupported());
    else this.#pending.answer(refusals.unavailable({ level, required: 1, received: 0, missing: replicas }));
  }

  onReply(_token: number, from: string, reply: PeerAnswer): void {
    if (reply.kind === 'forwarded') this.#end(corrected(reply.reply));
    else this.#fail(`the request was forwarded to ${from}, but the link to it was lost`);
  }

  tick(nowMs: number): void {
    if (nowMs < this.#pending.deadlineMs) return;
    this.#fail('the request was forwarded to a replica that did not answer');
  }

  #fail(why: string): void {
    this.#end(this.#pending.operation === 'get' ? refusals.timeout(why) : refusals.outcomeUnknown(why));
  }

  #end(reply: Reply): void {
    this.#pending.answer(reply);
    this.#context.calls.ends(this);
  }
}

/** Removes the misleading "nothing was done" clause that an older release may put in an OUTCOME_UNKNOWN message. */
function corrected(reply: Reply): Reply {
  if (reply.kind !== 'error' || reply.error.code !== 'OUTCOME_UNKNOWN') return reply;
  return { ...reply, error: { ...reply.error, message: withoutNestedClaim(reply.error.message) } };
}
