/**
 * Starts a request that this node coordinates, or refuses it if too few replicas are reachable. The path of a read is
 * chosen here, and that of a write in writes/write-paths.ts.
 */
import { isReservedKey } from '../core/idempotency/idempotency-record.js';
import { countBits, majority, perLevel, replicasInMask, requiredReplicas, type Level } from '../core/level.js';
import { isConsensus, servesWithoutMajority, type Policy, type PolicyState } from '../core/policy.js';
import type { GetRequest, MutateRequest } from '../core/requests/request.js';
import type { PendingRequest } from './requests/pending-request.js';
import { ReadCall } from './reads/read-call.js';
import { ReadBatch } from './reads/read-batch.js';
import * as refusals from '../core/requests/refusals.js';
import { RequestBatcher } from './requests/request-batch.js';
import type { CoordinatorContext } from './requests/coordinator-context.js';
import { mayReadLocally, unreachableMaskOf } from './requests/key-replicas.js';
import { withBallotFloorInReply } from './reads/floor-report.js';
import { readLocally } from './reads/local-read.js';

export class Coordinator {
  readonly #context: CoordinatorContext;
  readonly #policies: { readonly policyState: PolicyState };
  readonly #readBatchers: Readonly<Record<Level, { take(pending: PendingRequest<GetRequest>): boolean }>>;

  /** `policies.policyState` is the node's current policy. */
  constructor(context: CoordinatorContext, policies: { readonly policyState: PolicyState }) {
    this.#context = context;
    this.#policies = policies;
    this.#readBatchers = perLevel((level) => new RequestBatcher((replicas) => this.#createReadBatch(level, replicas)));
  }

  get #policy(): Policy {
    return this.#policies.policyState.policy;
  }

  get(asked: PendingRequest<GetRequest>): void {
    const pending = asked.request.validation === undefined ? asked : withBallotFloorInReply(this.#context, asked);
    const { replicas, level, request } = pending;
    const reachable = this.#countReachable(pending);
    const required = requiredReplicas(level, replicas.length);
    if (reachable < majority(replicas.length) && !servesWithoutMajority(this.#policy)) {
      if (request.allowStale) readLocally(this.#context, pending);
      else this.#refuse(pending, majority(replicas.length), reachable);
    } else if (level === 'ONE') this.#readAtOne(pending);
    else if (reachable >= required) this.#read(pending, required, this.#isConsistent(pending), false);
    else if (!servesWithoutMajority(this.#policy)) this.#refuse(pending, required, reachable);
    else {
      const met = reachable >= majority(replicas.length);
      this.#read(pending, met ? majority(replicas.length) : reachable, met && this.#isConsistent(pending), true);
    }
  }

  mutate(admitted: PendingRequest<MutateRequest>): void {
    const pending = this.#cancelReleasedLock(admitted);
    const { key, replicas, level } = pending;
    const reachable = this.#countReachable(pending);
    this.#context.intents.resumeIfReleased(key);
    if (this.#context.writePaths.start(pending)) return;
    this.#refuse(pending, Math.max(requiredReplicas(level, replicas.length), majority(replicas.length)), reachable);
  }

  /** A release ends the wait of its attempt's lock. A lock in the key's queue has yet to begin that wait (rule T7). */
  #cancelReleasedLock(pending: PendingRequest<MutateRequest>): PendingRequest<MutateRequest> {
    const { intents, queue } = this.#context;
    const { key, request } = pending;
    const { mutation } = request.operation;
    if (mutation.kind !== 'release') return pending;
    intents.cancelLock(key, mutation.attempt);
    if (!queue.isBusy(key)) return pending;
    return pending.attempt(request, (reply) => {
      intents.cancelLock(key, mutation.attempt);
      pending.answer(reply);
    });
  }

  /** Whether a read uses consensus. The cluster's own reads always do, so it never acts on an uncommitted write. */
  #isConsistent({ key, level, request }: PendingRequest<GetRequest>): boolean {
    const isInternal = isReservedKey(key) || request.validation !== undefined || request.includesState === true;
    return isInternal || isConsensus(this.#policy, level);
  }

  #createReadBatch(level: Level, replicas: number): ReadBatch {
    const plan = {
      required: requiredReplicas(level, replicas),
      consistent: isConsensus(this.#policy, level),
      degraded: false,
    };
    return new ReadBatch(this.#context, plan);
  }

  /** A node that may have missed writes returns the newest state among a majority (rule 9). */
  #readAtOne(pending: PendingRequest<GetRequest>): void {
    const { replicas, request } = pending;
    if (request.allowStale || mayReadLocally(this.#context, replicas)) readLocally(this.#context, pending);
    else this.#read(pending, majority(replicas.length), false, false);
  }

  #read(pending: PendingRequest<GetRequest>, required: number, consistent: boolean, degraded: boolean): void {
    const { backlog } = this.#context;
    const { key, request } = pending;
    if (backlog.at(key) === undefined || request.validation === 'no-wait')
      return this.#readReplicas(pending, required, consistent, degraded);
    // A caller reads its own asynchronous write, but one that is stuck must not fail the read (rule 33).
    backlog.afterAttempt(key, request.timeoutMs / 2, () => this.#readReplicas(pending, required, consistent, degraded));
  }

  #readReplicas(pending: PendingRequest<GetRequest>, required: number, consistent: boolean, degraded: boolean): void {
    const isUsual = pending.level !== 'ONE' && !degraded && consistent === isConsensus(this.#policy, pending.level);
    if (isUsual && this.#readBatchers[pending.level].take(pending)) return;
    new ReadCall(this.#context, pending, { required, consistent, degraded }).start();
  }

  #refuse(pending: PendingRequest, required: number, received: number): void {
    const { replicas, level, request } = pending;
    const shortfall = { level, required, received, missing: replicasInMask(replicas, pending.unreachable) };
    const noMajority = received < majority(replicas.length);
    pending.answer(
      noMajority ? refusals.noMajority(this.#policy, request, shortfall) : refusals.unavailable(shortfall),
    );
  }

  /** Returns the number of reachable replicas, and records the unreachable ones for the receipt. */
  #countReachable(pending: PendingRequest): number {
    pending.unreachable = unreachableMaskOf(this.#context, pending.replicas);
    return pending.replicas.length - countBits(pending.unreachable);
  }
}
