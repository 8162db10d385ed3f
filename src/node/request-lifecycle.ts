/** Validates and admits each request, passes it to the router, and releases its capacity when it is answered. */
import type { Level } from '../core/level.js';
import { defaultLevel, type PolicyState } from '../core/policy.js';
import {
  isRangeRequest,
  sizeOf,
  type GetRequest,
  type MutateRequest,
  type Reply,
  type Request,
  type ScanRequest,
  isIncrement,
  isTransaction,
} from '../core/requests/request.js';
import type { Micros } from '../core/register/ballot.js';
import type { Ring } from '../core/placement/ring.js';
import type { Epochs } from '../ports/peers.js';
import { ClientQueue } from './admission/client-queue.js';
import type { Admission } from './admission/load-shedding.js';
import { listLocalKeys } from './reads/local-listing.js';
import { retryAfterMove, awaitsVoteTransfer, whenMoved } from './requests/rebalance-retry.js';
import type { LiveStatsCollector } from './live/live-stats.js';
import { PendingRequest, type RequestOwner } from './requests/pending-request.js';
import { isExemptFromShedding, refusalOf, type RequestSource } from './requests/request-check.js';
import { checkWriteTime } from './writes/write-time-check.js';
import type { CoordinatorContext } from './requests/coordinator-context.js';
import type { MemberLifecycle } from './members/member-lifecycle.js';
import type { TransactionGate } from './members/transaction-gate.js';
import type { Shutdown } from './shutdown.js';
import type { RequestRouter } from './request-router.js';
import type { ScanService } from './scan/scan-service.js';
import * as refusals from '../core/requests/refusals.js';
import type { NodeOptions } from './node-options.js';

type Done = (reply: Reply) => void;

interface RequestLifecycleDeps extends Pick<NodeOptions, 'self' | 'store' | 'memory'> {
  readonly node: { readonly now: () => Micros; readonly epochs: Epochs; readonly policyState: PolicyState };
  readonly context: CoordinatorContext;
  readonly ring: Ring;
  readonly members: Pick<MemberLifecycle, 'votes' | 'refusal'>;
  readonly admission: Admission;
  readonly gate: TransactionGate;
  readonly router: RequestRouter;
  readonly scans: ScanService;
  readonly live: LiveStatsCollector;
  readonly shutdown: Shutdown;
}

export class RequestLifecycle implements RequestOwner {
  readonly clients: ClientQueue;

  constructor(private readonly deps: RequestLifecycleDeps) {
    this.clients = new ClientQueue({
      context: deps.context,
      hasRestarted: deps.memory.members !== undefined,
      admission: deps.admission,
      gate: deps.gate,
      // A node that is stopping still serves the requests that it has queued.
      execute: (request, done, source) =>
        deps.shutdown.isDrained ? done(refusals.stopping()) : this.#start(request, done, source),
      refuse: (request, reply, source, done) =>
        isRangeRequest(request) ? done(reply) : this.#refuse(request, reply, source, done),
    });
  }

  execute(request: Request, done: Done, source: RequestSource): void {
    const { shutdown } = this.deps;
    if (source.origin === 'self' ? shutdown.isDrained : shutdown.hasBegun) done(refusals.stopping());
    else if (source.origin === 'client') this.clients.submit(request, done, source);
    else this.#start(request, done, source);
  }

  #start(request: Request, done: Done, source: RequestSource): void {
    const { origin, connection } = source;
    const { members } = this.deps;
    if (!members.votes) {
      const refusal = members.refusal();
      if (origin !== 'client' || isRangeRequest(request)) done(refusal);
      else this.#refuse(request, refusal, source, done);
    } else if (request.kind === 'list') listLocalKeys(this.deps, request, connection, done);
    else if (request.kind === 'scan') this.#scan(request, done, source);
    else this.#executeOnKey(request, done, source);
  }

  #scan(request: ScanRequest, done: Done, { origin, connection }: RequestSource): void {
    const full = this.deps.admission.take(0, connection);
    if (full !== undefined) return done(refusals.overloaded(full));
    this.deps.scans.page(request, (reply) => {
      this.deps.admission.release(0, connection);
      if (origin === 'client' && reply.kind === 'page') this.deps.live.scanned(this.#levelOf(request));
      done(reply);
    });
  }

  #executeOnKey(request: GetRequest | MutateRequest, done: Done, source: RequestSource): void {
    const problem = refusalOf(request, source.origin);
    if (problem !== undefined) return this.#refuse(request, problem, source, done);
    if (request.kind === 'get') return this.#admit(request, done, source);
    const { waitedMs = 0 } = source;
    const terms = { source, waitedMs, level: this.#levelOf(request), policy: this.deps.node.policyState.policy };
    checkWriteTime(this.deps.context, request, terms, (checked) =>
      checked.kind === 'mutate' ? this.#admit(checked, done, source) : this.#refuse(request, checked, source, done),
    );
  }

  #admit(request: GetRequest | MutateRequest, done: Done, source: RequestSource): void {
    const { connection } = source;
    const bytes = sizeOf(request);
    const full = this.deps.admission.take(bytes, connection);
    if (full !== undefined) {
      if (!isExemptFromShedding(request)) return this.#refuse(request, refusals.overloaded(full), source, done);
      this.deps.admission.force(bytes, connection);
    }
    const replicas = this.deps.ring.replicasOf(request.key);
    const startedMs = this.deps.context.clock.monotonicMs();
    const pending = new PendingRequest(this, request, this.#levelOf(request), replicas, startedMs, done);
    pending.source = source;
    pending.heldBytes = bytes;
    this.deps.router.route(pending);
  }

  #refuse(request: GetRequest | MutateRequest, reply: Reply, { origin }: RequestSource, done: Done): void {
    this.deps.live.refused(request, this.#levelOf(request), reply, origin);
    done(reply);
  }

  holdMore(pending: PendingRequest, bytes: number): string | undefined {
    const full = this.deps.admission.takeMore(bytes, pending.source.connection);
    if (full === undefined) pending.heldBytes += bytes;
    return full;
  }

  ended(pending: PendingRequest, reply: Reply, done: Done): void {
    if (reply.kind !== 'error' || !awaitsVoteTransfer(this.deps.context, pending, reply.error))
      this.#end(pending, reply, done);
    else whenMoved(this.deps.context, pending, () => this.#end(pending, reply, done));
  }

  #end(pending: PendingRequest, reply: Reply, done: Done): void {
    this.deps.admission.release(pending.heldBytes, pending.source.connection);
    if (reply.kind === 'error' && !this.deps.shutdown.hasBegun) {
      const request = retryAfterMove(this.deps.context, pending, reply.error);
      const later = reply.error.definite ? done : (next: Reply): void => done(refusals.unknownAfterRebalance(next));
      if (request !== undefined) return this.#executeOnKey(request, later, pending.source);
    }
    done(this.deps.router.reservations.answered(pending, visibleReply(pending, reply)));
    // An observer repeats the reply of a write, which must be counted once.
    if (pending.request.reservation?.action !== 'observe') this.deps.live.answered(pending, reply);
  }

  #levelOf(request: GetRequest | MutateRequest | ScanRequest): Level {
    return request.level ?? defaultLevel(this.deps.node.policyState.policy);
  }
}

/** Removes an increment's result from the reply to a client's look-up, which needs no read permission (rule 26b). */
function visibleReply({ request, source }: PendingRequest, reply: Reply): Reply {
  if (!('counter' in reply) || isIncrement(request) || isTransaction(request)) return reply;
  return source.origin === 'client' ? { ...reply, counter: undefined } : reply;
}
