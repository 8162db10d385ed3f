/** Decides which node coordinates an admitted request, and starts it there. */
import type { MemberStatus } from '../../core/members/member-status.js';
import * as refusals from '../../core/refusals.js';
import type { GetRequest, MutateRequest } from '../../core/request.js';
import type { Kv } from '../../ports/kv.js';
import type { CoordinatorContext } from './coordinator-context.js';
import type { Coordinator } from './coordinator.js';
import { ForwardCall } from './forward-call.js';
import { IdempotentWriteQueue } from './idempotent-write-queue.js';
import { KeyReservations } from './key-reservations.js';
import type { PendingRequest } from './pending-request.js';
import { readFromWrite } from './read-from-write.js';
import { WriteRouter } from './write-router.js';

interface RequestRouterDeps {
  readonly context: CoordinatorContext;
  readonly coordinator: Coordinator;
  readonly members: { readonly votes: boolean; readonly memberStatus: MemberStatus };
  /** Executes an internal request. */
  readonly execute: Kv['execute'];
  /** Called before this node coordinates a read. */
  readonly onRead: (pending: PendingRequest<GetRequest>) => void;
  readonly forwardsWrites: boolean;
}

export class RequestRouter {
  readonly reservations: KeyReservations;
  /** The number of requests that were sent to another node. */
  forwarded = 0;
  readonly #idempotentWrites: IdempotentWriteQueue;
  readonly #writes: WriteRouter;

  constructor(private readonly deps: RequestRouterDeps) {
    const { context, execute } = deps;
    this.reservations = new KeyReservations(context.clock);
    this.#idempotentWrites = new IdempotentWriteQueue(context, execute);
    this.#writes = new WriteRouter(context, (pending) => this.#coordinateWrite(pending));
  }

  route(pending: PendingRequest): void {
    if (!pending.replicas.includes(this.deps.context.self.node)) this.#forward(pending);
    else if (pending.request.kind === 'get') this.#get(pending as PendingRequest<GetRequest>);
    else this.#write(pending as PendingRequest<MutateRequest>);
  }

  #write(pending: PendingRequest<MutateRequest>): void {
    if (this.deps.forwardsWrites && this.#writes.tryForward(pending)) this.forwarded += 1;
    else this.#writes.coordinate(pending);
  }

  #coordinateWrite(pending: PendingRequest<MutateRequest>): void {
    const { request, source } = pending;
    const { members, coordinator } = this.deps;
    // This node can lose its vote while it waits for a forwarded write.
    if (!members.votes) return pending.answer(refusals.notVoting(members.memberStatus.reason));
    if (request.name === null || source.origin === 'self') coordinator.mutate(pending);
    else this.#idempotentWrites.run(pending, request.name);
  }

  /** Reservations are kept by the key's first reachable replica, which also coordinates the key's writes. */
  #get(pending: PendingRequest<GetRequest>): void {
    const { request, replicas, source } = pending;
    const { context, coordinator, onRead } = this.deps;
    if (request.reservation === undefined) {
      onRead(pending);
      return coordinator.get(pending);
    }
    const first = replicas.find((id) => id === context.self.node || context.links.reachable(id));
    if (first !== context.self.node && source.origin === 'client') return this.#forward(pending);
    this.reservations.admit(pending, (after) => {
      onRead(pending);
      if (after === undefined || !readFromWrite(context, pending, after)) coordinator.get(pending);
    });
  }

  #forward(pending: PendingRequest): void {
    if (pending.source.origin === 'peer') return pending.answer(refusals.notReplica());
    this.forwarded += 1;
    new ForwardCall(this.deps.context, pending).start();
  }
}
