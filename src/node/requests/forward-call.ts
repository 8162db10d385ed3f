/** Forwards a request to its key's coordinator, and again if that is stopping or slow (docs/protocol.md rules 25f and 32d). */
import type { ErrorReply, GetRequest, MutateRequest, Reply } from '../../core/requests/request.js';
import type { PeerAnswer, ReplySink } from '../peers/pending-replies.js';
import type { PendingRequest } from './pending-request.js';
import * as refusals from '../../core/requests/refusals.js';
import type { TickListener } from './calls-in-progress.js';
import type { CoordinatorContext, PeerContext } from './coordinator-context.js';
import { isTentative, isTransactional } from '../../core/register/operation.js';
import { sameVersion } from '../../core/register/version.js';
import { isInconclusive, Takeover } from './takeover.js';

type ForwardContext = PeerContext & Pick<CoordinatorContext, 'calls' | 'clock' | 'intents' | 'ring'>;

export class ForwardCall implements ReplySink, TickListener {
  readonly #context: ForwardContext;
  readonly #pending: PendingRequest;
  readonly #route: (pending: PendingRequest) => void;
  readonly #takeover: Takeover<GetRequest | MutateRequest>;
  #target = '';
  /** Whether the target was already known to be stopping or slow, so that no better one is left. */
  #isLastResort = false;
  /** The reply that has answered the request. */
  #reply: Reply | undefined;

  constructor(context: ForwardContext, pending: PendingRequest, route: (pending: PendingRequest) => void) {
    this.#route = route;
    this.#takeover = new Takeover(context, pending, (reply) => this.#end(reply));
    this.#context = context;
    this.#pending = pending;
  }

  start(): void {
    const { links, calls } = this.#context;
    const { replicas, level, request } = this.#pending;
    const isUsable = (id: string): boolean => links.reachable(id);
    // A replica with a full disk may lack recent writes.
    const isPlainRead = request.kind === 'get' && request.reservation === undefined;
    const hasSpace = (id: string): boolean => isUsable(id) && !links.isFull(id);
    const best =
      links.ranking.coordinator(replicas, isPlainRead ? hasSpace : isUsable) ??
      links.ranking.coordinator(replicas, isUsable);
    const target = best ?? replicas.find(isUsable);
    if (target !== undefined) {
      this.#target = target;
      this.#isLastResort = best === undefined || links.ranking.isSetAside(target);
      calls.begins(this);
      links.forward(target, request, this, 0);
    } else this.#pending.answer(refusals.unavailable({ level, required: 1, received: 0, missing: replicas }));
  }

  onReply(_token: number, from: string, reply: PeerAnswer): void {
    if (reply.kind !== 'forwarded')
      return this.#fail(`the request was forwarded to ${from}, but the link to it was lost`);
    if (this.#takeover.hasStarted && isInconclusive(reply.reply)) return this.#forwardFailed(reply.reply);
    const isRefused = reply.reply.kind === 'error' && reply.reply.error.reason === 'stopping';
    if (!isRefused || this.#isLastResort || this.#pending.isAnswered) return this.#end(reply.reply);
    this.#context.calls.ends(this);
    this.#context.links.ranking.failed(from);
    this.#route(this.#pending);
  }

  tick(nowMs: number): void {
    if (nowMs >= this.#pending.deadlineMs || this.#isAbandoned)
      this.#fail('the request was forwarded to a replica that did not answer');
    else if (this.#isWorthRepeating) this.#takeover.start(this.#route);
  }

  /** A tentative write is sent once, because its conflict records nothing that would stop the other copy (rule T4). */
  get #isWorthRepeating(): boolean {
    const { request } = this.#pending;
    if (this.#isLastResort || !this.#context.links.ranking.isSetAside(this.#target)) return false;
    return request.kind === 'get' || !isTentative(request.operation.mutation);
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
    this.#forwardFailed(this.#pending.operation === 'get' ? refusals.timeout(why) : refusals.outcomeUnknown(why));
  }

  #forwardFailed(failure: ErrorReply): void {
    this.#takeover.forwardFailure ??= failure;
    this.#takeover.failIfDone();
  }

  #end(reply: Reply): void {
    if (this.#reply !== undefined) return this.#onLateReply(this.#reply, reply);
    this.#reply = reply;
    this.#pending.answer(reply);
    this.#context.calls.ends(this);
  }

  /** A copy of a lock can be applied after the lock's release, and would then hold its key for nobody (rule 32d). */
  #onLateReply(first: Reply, late: Reply): void {
    const { key, request } = this.#pending;
    if (request.kind !== 'mutate' || request.operation.mutation.kind !== 'lock' || late.kind !== 'mutated') return;
    if (first.kind === 'mutated' && sameVersion(first.version, late.version)) return;
    this.#context.intents.recover(key, request.operation.mutation, () => undefined);
  }
}
