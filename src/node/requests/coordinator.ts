/** Chooses the execution path of a request from its consistency level, the policy and the reachable replicas. */
import { isReserved } from '../../core/claim.js';
import { countBits, majority, perLevel, replicasIn, requiredReplicas, type Level } from '../../core/level.js';
import { isConsensus, servesWithoutMajority, type Policy, type PolicyStand } from '../../core/policy.js';
import type { Record as Held } from '../../core/register/register.js';
import type { GetRequest, MutateRequest } from '../../core/request.js';
import { LatencyCall, type Hinting } from './latency-call.js';
import { LatencyRound } from './latency-round.js';
import { MutationCall } from './mutation-call.js';
import type { Pending } from './pending.js';
import { ReadCall } from './read-call.js';
import { ReadRound } from './read-round.js';
import * as refusals from '../../core/refusals.js';
import { OpenRounds } from './round.js';
import { serverMicros, unreachableOf, type Tools } from './tools.js';
import { valueReply } from '../../core/value-reply.js';

export class Coordinator {
  readonly #tools: Tools;
  readonly #policies: { readonly stand: PolicyStand };
  readonly #hinting: Hinting;
  readonly #latencyWrites: Tools['ownerWrites'];
  readonly #reads: Readonly<Record<Level, { take(pending: Pending<GetRequest>): boolean }>>;

  /** `policies.stand` is the node's current policy. */
  constructor(tools: Tools, policies: { readonly stand: PolicyStand }, hinting: Hinting) {
    this.#tools = tools;
    this.#policies = policies;
    this.#hinting = hinting;
    this.#latencyWrites = new OpenRounds((_, bulk) => new LatencyRound(tools, bulk, hinting));
    this.#reads = perLevel((level) => new OpenRounds((replicas) => this.#readRound(level, replicas)));
  }

  get #policy(): Policy {
    return this.#policies.stand.policy;
  }

  get(pending: Pending<GetRequest>): void {
    const { homes, level, request } = pending;
    const reachable = this.#look(pending);
    const required = requiredReplicas(level, homes.length);
    if (reachable < majority(homes.length) && !servesWithoutMajority(this.#policy)) {
      if (request.allowStale) this.#readHere(pending);
      else this.#refuse(pending, majority(homes.length), reachable);
    } else if (level === 'ONE') this.#readHere(pending);
    else if (reachable >= required) this.#read(pending, required, this.#isConsistent(pending), false);
    else if (!servesWithoutMajority(this.#policy)) this.#refuse(pending, required, reachable);
    else {
      const met = reachable >= majority(homes.length);
      this.#read(pending, met ? majority(homes.length) : reachable, met && this.#isConsistent(pending), true);
    }
  }

  mutate(pending: Pending<MutateRequest>): void {
    const { homes, level, request } = pending;
    const reachable = this.#look(pending);
    const required = requiredReplicas(level, homes.length);
    const hasMajority = reachable >= majority(homes.length);
    const { form } = request.operation;
    const degraded = reachable < required;
    if (!hasMajority && (form === 'consensus' || !servesWithoutMajority(this.#policy))) {
      this.#refuse(pending, Math.max(required, majority(homes.length)), reachable);
    } else if (degraded && !servesWithoutMajority(this.#policy)) this.#refuse(pending, required, reachable);
    else if (form !== 'latency' && hasMajority) {
      if (!degraded && this.#isTaken(pending, this.#tools.ownerWrites)) return;
      new MutationCall(this.#tools, { pending, degraded, mayHaveApplied: false }).start();
    } else {
      if (!degraded && hasMajority && this.#isTaken(pending, this.#latencyWrites)) return;
      const plan = { required: degraded ? reachable : required, degraded };
      new LatencyCall(this.#tools, pending, plan, this.#hinting).start();
    }
  }

  /** Whether a read uses consensus. Reserved keys always do, so the cluster never acts on an uncommitted write. */
  #isConsistent({ key, level }: Pending): boolean {
    return isConsensus(this.#policy, level) || isReserved(key);
  }

  /** Tries to add the write to the current batch. Returns false if it needs the per-key path. */
  #isTaken(pending: Pending<MutateRequest>, rounds: Tools['ownerWrites']): boolean {
    return !this.#tools.queue.isBusy(pending.key) && rounds.take(pending);
  }

  #readRound(level: Level, replicas: number): ReadRound {
    const plan = {
      required: requiredReplicas(level, replicas),
      consistent: isConsensus(this.#policy, level),
      degraded: false,
    };
    return new ReadRound(this.#tools, plan);
  }

  #read(pending: Pending<GetRequest>, required: number, consistent: boolean, degraded: boolean): void {
    const isUsual = !degraded && consistent === isConsensus(this.#policy, pending.level);
    if (isUsual && this.#reads[pending.level].take(pending)) return;
    new ReadCall(this.#tools, pending, { required, consistent, degraded }).start();
  }

  /** Serves a read from the local durable record, with the `eventual` guarantee. */
  #readHere(pending: Pending<GetRequest>): void {
    this.#tools.replica.durable(pending.key, (record) => {
      this.#answerFromHere(pending, record);
    });
  }

  #answerFromHere(pending: Pending<GetRequest>, { state, accepted }: Held): void {
    const { clock, links, self, shapes } = this.#tools;
    const { homes, level, startedMs, request } = pending;
    const expired = state !== null && state.expiresAt > 0 && state.isExpired(links.now());
    const receipt = pending.receipt(shapes, {
      guarantee: 'eventual',
      answered: 2 ** homes.indexOf(self.node),
      durableCopies: 1,
      rounds: 0,
      degraded: level !== 'ONE',
    });
    pending.answer(valueReply(request, { accepted, state, expired }, receipt, serverMicros(clock, startedMs)));
  }

  #refuse(pending: Pending, required: number, received: number): void {
    const { homes, level, request } = pending;
    const shortfall = { level, required, received, missing: replicasIn(homes, pending.unreachable) };
    const noMajority = received < majority(homes.length);
    const isDecided = request.kind === 'mutate' && request.operation.form === 'consensus';
    pending.answer(
      noMajority ? refusals.noMajority(this.#policy, isDecided, shortfall) : refusals.unavailable(shortfall),
    );
  }

  /** Returns the number of reachable replicas, and records the unreachable ones for the receipt. */
  #look(pending: Pending): number {
    pending.unreachable = unreachableOf(this.#tools, pending.homes);
    return pending.homes.length - countBits(pending.unreachable);
  }
}
