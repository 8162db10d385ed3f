/** Chooses the execution path of a request from its consistency level, the policy and the reachable replicas. */
import { isReserved } from '../core/idempotency/idempotency-record.js';
import { countBits, majority, perLevel, replicasIn, requiredReplicas, type Level } from '../core/level.js';
import { isConsensus, servesWithoutMajority, type Policy, type PolicyState } from '../core/policy.js';
import type { GetRequest, MutateRequest } from '../core/requests/request.js';
import { LwwCall, type HintSender } from './writes/lww-call.js';
import { LwwBatch } from './writes/lww-batch.js';
import { MutationCall } from './writes/mutation-call.js';
import type { PendingRequest } from './requests/pending-request.js';
import { ReadCall } from './reads/read-call.js';
import { ReadBatch } from './reads/read-batch.js';
import * as refusals from '../core/requests/refusals.js';
import { RequestBatcher } from './requests/request-batch.js';
import { unreachableOf, type CoordinatorContext } from './requests/coordinator-context.js';
import { reportingFloor } from './reads/floor-report.js';
import { readLocally } from './reads/local-read.js';

export class Coordinator {
  readonly #context: CoordinatorContext;
  readonly #policies: { readonly policyState: PolicyState };
  readonly #hintSender: HintSender;
  readonly #lwwWrites: CoordinatorContext['ownerWrites'];
  readonly #reads: Readonly<Record<Level, { take(pending: PendingRequest<GetRequest>): boolean }>>;

  /** `policies.policyState` is the node's current policy. */
  constructor(context: CoordinatorContext, policies: { readonly policyState: PolicyState }, hintSender: HintSender) {
    this.#context = context;
    this.#policies = policies;
    this.#hintSender = hintSender;
    this.#lwwWrites = new RequestBatcher((_, bulk) => new LwwBatch(context, bulk, hintSender));
    this.#reads = perLevel((level) => new RequestBatcher((replicas) => this.#readRound(level, replicas)));
  }

  get #policy(): Policy {
    return this.#policies.policyState.policy;
  }

  get(asked: PendingRequest<GetRequest>): void {
    const pending = asked.request.validation === undefined ? asked : reportingFloor(this.#context, asked);
    const { replicas, level, request } = pending;
    const reachable = this.#countReachable(pending);
    const required = requiredReplicas(level, replicas.length);
    if (reachable < majority(replicas.length) && !servesWithoutMajority(this.#policy)) {
      if (request.allowStale) readLocally(this.#context, pending);
      else this.#refuse(pending, majority(replicas.length), reachable);
    } else if (level === 'ONE') readLocally(this.#context, pending);
    else if (reachable >= required) this.#read(pending, required, this.#isConsistent(pending), false);
    else if (!servesWithoutMajority(this.#policy)) this.#refuse(pending, required, reachable);
    else {
      const met = reachable >= majority(replicas.length);
      this.#read(pending, met ? majority(replicas.length) : reachable, met && this.#isConsistent(pending), true);
    }
  }

  mutate(pending: PendingRequest<MutateRequest>): void {
    const { replicas, level, request } = pending;
    const reachable = this.#countReachable(pending);
    const required = requiredReplicas(level, replicas.length);
    const hasMajority = reachable >= majority(replicas.length);
    const { form } = request.operation;
    this.#context.intents.resumeIfReleased(pending.key);
    const degraded = reachable < required;
    if (!hasMajority && (form === 'consensus' || !servesWithoutMajority(this.#policy))) {
      this.#refuse(pending, Math.max(required, majority(replicas.length)), reachable);
    } else if (degraded && !servesWithoutMajority(this.#policy)) this.#refuse(pending, required, reachable);
    else if (form !== 'lww' && hasMajority) {
      if (!degraded && this.#tryBatch(pending, this.#context.ownerWrites)) return;
      new MutationCall(this.#context, { pending, degraded, mayHaveApplied: false }).start();
    } else {
      if (!degraded && hasMajority && this.#tryBatch(pending, this.#lwwWrites)) return;
      const plan = { required: degraded ? reachable : required, degraded };
      new LwwCall(this.#context, pending, plan, this.#hintSender).start();
    }
  }

  /** Whether a read uses consensus. The cluster's own reads always do, so it never acts on an uncommitted write. */
  #isConsistent({ key, level, request }: PendingRequest<GetRequest>): boolean {
    return isConsensus(this.#policy, level) || isReserved(key) || request.validation !== undefined;
  }

  /** Tries to add the write to the current batch. Returns false if the write must be executed individually. */
  #tryBatch(pending: PendingRequest<MutateRequest>, rounds: CoordinatorContext['ownerWrites']): boolean {
    return !this.#context.queue.isBusy(pending.key) && rounds.take(pending);
  }

  #readRound(level: Level, replicas: number): ReadBatch {
    const plan = {
      required: requiredReplicas(level, replicas),
      consistent: isConsensus(this.#policy, level),
      degraded: false,
    };
    return new ReadBatch(this.#context, plan);
  }

  #read(pending: PendingRequest<GetRequest>, required: number, consistent: boolean, degraded: boolean): void {
    const isUsual = !degraded && consistent === isConsensus(this.#policy, pending.level);
    if (isUsual && this.#reads[pending.level].take(pending)) return;
    new ReadCall(this.#context, pending, { required, consistent, degraded }).start();
  }

  #refuse(pending: PendingRequest, required: number, received: number): void {
    const { replicas, level, request } = pending;
    const shortfall = { level, required, received, missing: replicasIn(replicas, pending.unreachable) };
    const noMajority = received < majority(replicas.length);
    const isDecided = request.kind === 'mutate' && request.operation.form === 'consensus';
    pending.answer(
      noMajority ? refusals.noMajority(this.#policy, isDecided, shortfall) : refusals.unavailable(shortfall),
    );
  }

  /** Returns the number of reachable replicas, and records the unreachable ones for the receipt. */
  #countReachable(pending: PendingRequest): number {
    pending.unreachable = unreachableOf(this.#context, pending.replicas);
    return pending.replicas.length - countBits(pending.unreachable);
  }
}
