/** Decides which node coordinates an admitted request, and starts it there. */
import { READ_REPAIR_WAIT_MS } from '../core/defaults.js';
import { isReservedKey } from '../core/idempotency/idempotency-record.js';
import * as refusals from '../core/requests/refusals.js';
import { isTransaction, type GetRequest, type MutateRequest } from '../core/requests/request.js';
import type { Kv } from '../ports/kv.js';
import type { CoordinatorContext } from './requests/coordinator-context.js';
import type { MemberLifecycle } from './members/member-lifecycle.js';
import type { Coordinator } from './coordinator.js';
import { ForwardCall } from './requests/forward-call.js';
import { IdempotentWriteQueue } from './idempotency/idempotent-write-queue.js';
import { KeyReservations } from './reads/key-reservations.js';
import type { PendingRequest } from './requests/pending-request.js';
import { readFromWrite } from './reads/answer-read-from-write.js';
import type { Admission } from './admission/load-shedding.js';
import { AsyncWrites } from './writes/async-writes.js';
import type { WriteBacklog } from './writes/write-backlog.js';
import { WriteRouter } from './writes/write-router.js';
import { SpaceGate } from './admission/space-gate.js';
import { TransactionService } from './transaction/transaction-service.js';
import { isTentative, isTransactional } from '../core/register/operation.js';

/**
 * How much later a peer may learn of a verdict, and meanwhile forward writes to the previous coordinator. Such a write
 * is first tried there, so that it does not bounce between two nodes that disagree.
 */
const VERDICT_SPREAD_MS = 1_000;

interface RequestRouterDeps {
  readonly context: CoordinatorContext;
  readonly coordinator: Coordinator;
  readonly admission: Admission;
  readonly backlog: WriteBacklog;
  readonly members: Pick<MemberLifecycle, 'votes' | 'refusal'>;
  readonly gate: {
    blocks(pending: PendingRequest): boolean;
    wait(pending: PendingRequest, start: () => void): void;
  };
  /** Executes an internal request. */
  readonly execute: Kv['execute'];
  /** Called before this node coordinates a read. */
  readonly onRead: (pending: PendingRequest<GetRequest>) => void;
  readonly forwardsWrites: boolean;
}

export class RequestRouter {
  readonly reservations: KeyReservations;
  readonly transactions: TransactionService;
  /** The number of requests that were sent to another node. */
  forwarded = 0;
  readonly #idempotentWrites: IdempotentWriteQueue;
  readonly #writes: WriteRouter;
  readonly #asyncWrites: AsyncWrites;
  readonly #space: SpaceGate;
  readonly #start = (pending: PendingRequest): void => this.#routeAfterSpaceCheck(pending);

  constructor(private readonly deps: RequestRouterDeps) {
    const { context, execute } = deps;
    this.reservations = new KeyReservations(context.clock);
    this.transactions = new TransactionService(context, execute);
    this.#idempotentWrites = new IdempotentWriteQueue(context, execute);
    this.#writes = new WriteRouter(context, (pending) => this.#coordinateWrite(pending));
    this.#asyncWrites = new AsyncWrites({ ...deps, run: (pending) => this.#routeWrite(pending) });
    this.#space = new SpaceGate(context, execute);
  }

  route(pending: PendingRequest): void {
    if (pending.request.kind === 'get' || this.#space.admits(pending as PendingRequest<MutateRequest>, this.#start))
      this.#routeAfterSpaceCheck(pending);
  }

  /** Whether the write should go to its key's new coordinator, instead of competing with it (rule 32e). */
  hasMoved(pending: PendingRequest<MutateRequest>, wasDelayed: boolean): boolean {
    const { context, forwardsWrites } = this.deps;
    const { request, replicas, startedMs } = pending;
    const movedAtMs = context.links.ranking.movedAtMs(replicas);
    if (!forwardsWrites || startedMs >= movedAtMs + (wasDelayed ? VERDICT_SPREAD_MS : 0)) return false;
    // This node's own idempotent writes and decisions are steps of an attempt that runs here.
    const isStep = !isTransaction(request) && (request.idempotencyKey !== null || isReservedKey(request.key));
    const isLww = request.operation.form === 'lww' && context.shapes.hasLwwWrites;
    return !isStep && !isLww && !this.#isFirstUsableReplica(pending);
  }

  handOver(pending: PendingRequest<MutateRequest>): void {
    const { context } = this.deps;
    const { request, deadlineMs } = pending;
    const timeoutMs = Math.max(1, Math.floor(deadlineMs - context.clock.monotonicMs()));
    const rest = pending.attempt(
      { ...request, timeoutMs },
      (reply) => pending.answer(reply),
      context.clock.monotonicMs(),
    );
    this.forwarded += 1;
    new ForwardCall(context, rest, (again) => this.#dispatchAgain(again)).start();
  }

  /** Drops the reservations that their holders would now release at another node (rule 32e). */
  coordinatorsChanged(): void {
    const { links, ring, self } = this.deps.context;
    this.reservations.clear((key) => links.ranking.coordinator(ring.replicasOf(key)) !== self.node);
  }

  /** Starts the work that is waiting, so that a shutdown can finish it. */
  stop(): void {
    this.reservations.clear();
    this.#idempotentWrites.stop();
  }

  #routeAfterSpaceCheck(admitted: PendingRequest): void {
    const isRead = admitted.request.kind === 'get';
    const pending = isRead ? admitted : this.#writes.allowForDistance(admitted as PendingRequest<MutateRequest>);
    if (this.deps.gate.blocks(pending)) this.#routeOnceEnabled(pending);
    else this.#dispatch(pending);
  }

  #dispatch(pending: PendingRequest): void {
    if (!pending.replicas.includes(this.deps.context.self.node)) this.#forward(pending);
    else if (pending.request.kind === 'get') this.#get(pending as PendingRequest<GetRequest>);
    else this.#write(pending as PendingRequest<MutateRequest>);
  }

  #routeOnceEnabled(pending: PendingRequest): void {
    this.deps.gate.wait(pending, () => this.route(pending));
  }

  #write(pending: PendingRequest<MutateRequest>): void {
    const { mutation } = pending.request.operation;
    if (isTransactional(mutation) || isTentative(mutation)) this.#routeTransactionWrite(pending);
    else if (!this.#asyncWrites.take(pending)) this.#routeWrite(pending);
  }

  #routeWrite(pending: PendingRequest<MutateRequest>): void {
    if (this.deps.forwardsWrites && this.#writes.tryForward(pending)) this.forwarded += 1;
    else this.#writes.coordinate(pending);
  }

  /** The first reachable replica runs transactions and their steps, even those of this node (rules T3 and T5). */
  #routeTransactionWrite(pending: PendingRequest<MutateRequest>): void {
    const { mutation } = pending.request.operation;
    const mayForward = this.deps.forwardsWrites && pending.source.origin !== 'peer';
    if (mayForward && !this.#isFirstUsableReplica(pending)) this.#forward(pending);
    else if (mutation.kind === 'transaction') this.transactions.run(pending, mutation);
    else this.deps.coordinator.mutate(pending);
  }

  #isFirstUsableReplica({ replicas }: PendingRequest): boolean {
    const { self, links } = this.deps.context;
    return links.ranking.coordinator(replicas) === self.node;
  }

  #coordinateWrite(pending: PendingRequest<MutateRequest>): void {
    const { request, source } = pending;
    const { members, coordinator } = this.deps;
    // This node can lose its vote while it waits for a forwarded write.
    if (!members.votes) return pending.answer(members.refusal());
    if (request.idempotencyKey === null || source.origin === 'self') coordinator.mutate(pending);
    else this.#idempotentWrites.run(pending, request.idempotencyKey);
  }

  /** Reservations are kept by the key's first reachable replica, which also coordinates the key's writes. */
  #get(pending: PendingRequest<GetRequest>): void {
    const { request, source } = pending;
    const { context, coordinator, onRead } = this.deps;
    if (request.reservation === undefined) {
      if (this.#isBetterReadElsewhere(pending)) return this.#forward(pending);
      onRead(pending);
      return coordinator.get(pending);
    }
    if (!this.#isFirstUsableReplica(pending) && source.origin === 'client') return this.#forward(pending);
    this.reservations.admit(pending, (after) => {
      onRead(pending);
      if (after === undefined || !readFromWrite(context, pending, after)) coordinator.get(pending);
    });
  }

  /** New writes skip a replica whose disk is full, so its data grows stale. A slow disk would delay the read. */
  #isBetterReadElsewhere({ key, replicas, source, request }: PendingRequest<GetRequest>): boolean {
    // A forwarded reply cannot carry the state that a backup needs.
    if (source.origin === 'peer' || request.includesState === true || isReservedKey(key)) return false;
    if (source.origin === 'client' && this.deps.context.space.isBypassed(key)) return true;
    const { replica, links, self } = this.deps.context;
    const isSlow = links.ranking.isSetAside(self.node) || replica.syncMs > READ_REPAIR_WAIT_MS;
    return isSlow && replica.awaitsDisk(key) && replicas.some((id) => links.reachable(id));
  }

  #forward(pending: PendingRequest): void {
    if (pending.source.origin === 'peer') return pending.answer(refusals.notReplica());
    this.forwarded += 1;
    new ForwardCall(this.deps.context, pending, (again) => this.#dispatchAgain(again)).start();
  }

  /** This node can lose its vote while it waits for a forwarded request. */
  #dispatchAgain(pending: PendingRequest): void {
    const { members } = this.deps;
    if (members.votes) this.#dispatch(pending);
    else pending.answer(members.refusal());
  }
}
