/** Forwards a request to its key's first reachable replica that is not stopping (docs/protocol.md rule 25f). */
import type { Reply } from '../../core/requests/request.js';
import type { PeerAnswer, ReplySink } from '../peers/pending-replies.js';
import type { PendingRequest } from './pending-request.js';
import * as refusals from '../../core/requests/refusals.js';
import type { TickListener } from './calls-in-progress.js';
import type { CoordinatorContext, PeerContext } from './coordinator-context.js';
import { canForwardTo, unsupportedReply } from './increment-support.js';
import { isTentative, isTransactional } from '../../core/register/operation.js';

type ForwardContext = PeerContext & Pick<CoordinatorContext, 'calls'>;

export class ForwardCall implements ReplySink, TickListener {
  readonly #context: ForwardContext;
  readonly #pending: PendingRequest;
  readonly #routeAgain: () => void;
  #target = '';
  /** Whether the target was already known to be stopping, so that no better one is left. */
  #isLastResort = false;

  constructor(context: ForwardContext, pending: PendingRequest, routeAgain: () => void) {
    this.#routeAgain = routeAgain;
    this.#context = context;
    this.#pending = pending;
  }

  start(): void {
    const { links, calls } = this.#context;
    const { replicas, level, request } = this.#pending;
    const isUsable = (id: string): boolean => links.reachable(id) && canForwardTo(this.#context, id, request);
    // A replica with a full disk may lack recent writes.
    const isPlainRead = request.kind === 'get' && request.reservation === undefined;
    const isStaying = (id: string): boolean => isUsable(id) && links.coordinates(id);
    const withSpace = isPlainRead ? replicas.find((id) => isStaying(id) && !links.isFull(id)) : undefined;
    const target = withSpace ?? replicas.find(isStaying) ?? replicas.find(isUsable);
    if (target !== undefined) {
      this.#target = target;
      this.#isLastResort = !links.coordinates(target);
      calls.begins(this);
      links.forward(target, request, this, 0);
    } else if (replicas.some((id) => links.reachable(id))) this.#pending.answer(unsupportedReply(request));
    else this.#pending.answer(refusals.unavailable({ level, required: 1, received: 0, missing: replicas }));
  }

  onReply(_token: number, from: string, reply: PeerAnswer): void {
    if (reply.kind !== 'forwarded')
      return this.#fail(`the request was forwarded to ${from}, but the link to it was lost`);
    const isRefused = reply.reply.kind === 'error' && reply.reply.error.reason === 'stopping';
    if (!isRefused || this.#isLastResort || this.#pending.isAnswered) return this.#end(reply.reply);
    this.#context.calls.ends(this);
    this.#context.links.refusedAsStopping(from);
    this.#routeAgain();
  }

  tick(nowMs: number): void {
    if (nowMs < this.#pending.deadlineMs && !this.#isAbandoned) return;
    this.#fail('the request was forwarded to a replica that did not answer');
  }

  /**
   * Whether to give up on a replica as soon as the failure detector does. A transaction holds locks while it waits, and
   * an SDK that gets load reports would wait for this node instead of retrying.
   */
  get #isAbandoned(): boolean {
    const { request, source } = this.#pending;
    if (this.#context.links.reachable(this.#target)) return false;
    if (source.onLoad !== undefined) return true;
    if (request.kind === 'get') return request.validation !== undefined;
    return isTransactional(request.operation.mutation) || isTentative(request.operation.mutation);
  }

  #fail(why: string): void {
    this.#end(this.#pending.operation === 'get' ? refusals.timeout(why) : refusals.outcomeUnknown(why));
  }

  #end(reply: Reply): void {
    this.#pending.answer(reply);
    this.#context.calls.ends(this);
  }
}
