/**
 * A receipt reports a request's level, the guarantee that was actually achieved, and its cost.
 *
 * Most receipts differ only in version and duration. The other fields form a {@link ReceiptShape}, which is cached,
 * shared between receipts and sent once per frame.
 */
import { majority, replicasInMask, type Level } from './level.js';
import { hasLwwWrites, prefersConsistency, servesWithoutMajority, type Policy } from './policy.js';

/** Guarantees, strongest first. `quorum` means overlapping quorums with last-writer-wins ordering. */
export const GUARANTEES = ['linearizable', 'quorum', 'eventual'] as const;
export type Guarantee = (typeof GUARANTEES)[number];

export const OPERATION_KINDS = ['get', 'put', 'delete'] as const;
export type OperationKind = (typeof OPERATION_KINDS)[number];

export interface ReceiptShape {
  readonly operation: OperationKind;
  /** The requested consistency level. */
  readonly level: Level;
  readonly policy: Policy;
  /** The consistency guarantee that this reply achieved. */
  readonly guarantee: Guarantee;
  /**
   * Set only if the connection string has `consistency=local`: the stronger guarantee that holds among the clients that
   * use that option in this datacenter.
   */
  readonly local?: { readonly datacenter: string; readonly guarantee: Guarantee };
  /** The number of replicas that had acknowledged when the reply was sent. */
  readonly acks: number;
  readonly required: number;
  /** Names of the replicas that `acks` counts. */
  readonly replicas: readonly string[];
  /** Replicas that were unreachable when the request started and did not reply. */
  readonly missing: readonly string[];
  /** Copies stored on fallback nodes for hinted handoff to unreachable replicas. */
  readonly hinted: number;
  /**
   * True if the request was served by fewer replicas than requested, which only availability-first (PA) policies allow.
   */
  readonly degraded: boolean;
  /** Copies of this version known to be synced to disk. */
  readonly durableCopies: number;
  /** Round trips between replicas; 0 if the coordinator replied alone. */
  readonly rounds: number;
  readonly coordinator: string;
  /** True if this was a retry and the stored result of an earlier attempt was returned. */
  readonly replayed: boolean;
  /** True if a replica or the caller's session had already seen a newer write, so readers will not see this one. */
  readonly superseded: boolean;
  /**
   * True if the result depends on a last-writer-wins write, such as a plain put under EL. The guarantee is then at
   * most `quorum` until the key's next consensus write.
   */
  readonly afterLatencyWrite: boolean;
}

/**
 * Returns the guarantee of a write that is ordered by its time. It follows from the acknowledgements that the write
 * needed, not from those that had arrived, so that the same call always reports the same guarantee.
 */
export function lwwGuarantee(required: number, replicas: number): Guarantee {
  return required >= majority(replicas) ? 'quorum' : 'eventual';
}

/** Marks a write as superseded by one that the caller has already seen, and caps its guarantee at `quorum`. */
export function supersededReceipt<R extends ReceiptShape>(receipt: R): R {
  const { guarantee, local } = receipt;
  return {
    ...receipt,
    superseded: true,
    guarantee: guarantee === 'linearizable' ? 'quorum' : guarantee,
    ...(local?.guarantee === 'linearizable' && { local: { ...local, guarantee: 'quorum' } }),
  };
}

/** Computes {@link Receipt.mayDiverge}. Frames do not carry the field, so it needs no wire version. */
export function mayDiverge({ policy, missing }: ReceiptShape): boolean {
  return missing.length > 0 && servesWithoutMajority(policy);
}

export interface Receipt extends ReceiptShape {
  /**
   * True if the policy is PA and a replica of the key is unreachable. That replica may be acknowledging writes that
   * this result does not reflect and that can overwrite it, whatever `guarantee` says. False does not rule that out,
   * because detecting a partition takes up to a second. The SDK always sets this field.
   */
  readonly mayDiverge?: boolean;
  /** The opaque version of the value; undefined if the key has never had one. */
  readonly version: string | undefined;
  /** The time that the request spent at the coordinator, in milliseconds. */
  readonly serverMs: number;
}

/** The facts about a completed request from which its consistency receipt is built. */
export interface ReceiptFacts {
  readonly operation: OperationKind;
  readonly level: Level;
  readonly guarantee: Guarantee;
  readonly required: number;
  /** A bitmask of the replicas that replied, in ring order. */
  readonly answered: number;
  /** A bitmask of the replicas that were unreachable when the request started. */
  readonly unreachable: number;
  readonly durableCopies: number;
  readonly rounds: number;
  readonly hinted?: number;
  /** True if too few replicas were reachable at the start. Ignored if enough replied after all. */
  readonly degraded?: boolean;
  readonly replayed?: boolean;
  readonly superseded?: boolean;
  readonly afterLatencyWrite?: boolean;
  /** True for a request that uses consensus under every policy: a conditional or idempotent write, or a validation. */
  readonly decided?: boolean;
}

const ROUNDS_MAX = 31;

/** Caches the part of a receipt that many replies share: every field except the version and duration. */
export class ReceiptShapeCache {
  readonly #shapes = new Map<readonly string[], Map<number, ReceiptShape>>();

  constructor(
    private policy: Policy,
    private readonly coordinator: string,
    /**
     * False during a switch to a stronger policy, when no receipt may say `linearizable` (docs/protocol.md rule 19).
     */
    private mayClaim = true,
  ) {}

  use(policy: Policy, mayClaim: boolean): void {
    this.policy = policy;
    this.mayClaim = mayClaim;
    this.#shapes.clear();
  }

  /**
   * Whether the current policy allows replying with fewer replicas than requested. It also binds requests that started
   * under an earlier policy (rule 19).
   */
  get mayDegrade(): boolean {
    return servesWithoutMajority(this.policy);
  }

  /** Whether ballots must follow the times of writes: always, except under PC/EC after its barrier (rule 24). */
  get ordersByTime(): boolean {
    return hasLwwWrites(this.policy) || !this.mayClaim;
  }

  get hasLwwWrites(): boolean {
    return hasLwwWrites(this.policy);
  }

  of(replicaIds: readonly string[], facts: ReceiptFacts): ReceiptShape {
    let shapes = this.#shapes.get(replicaIds);
    if (shapes === undefined) {
      shapes = new Map();
      this.#shapes.set(replicaIds, shapes);
    }
    const name = receiptCacheKey(facts);
    const known = shapes.get(name);
    if (known !== undefined) return known;
    const shape = this.#buildShape(replicaIds, facts);
    shapes.set(name, shape);
    return shape;
  }

  /** Whether the receipt may say `linearizable`. The current policy decides, even for older requests (rule 19). */
  #mayClaimLinearizable({ decided }: ReceiptFacts): boolean {
    return this.mayClaim && (decided === true || prefersConsistency(this.policy));
  }

  #buildShape(replicaIds: readonly string[], facts: ReceiptFacts): ReceiptShape {
    const replicas = replicasInMask(replicaIds, facts.answered);
    return Object.freeze({
      operation: facts.operation,
      level: facts.level,
      policy: this.policy,
      guarantee: facts.guarantee === 'linearizable' && !this.#mayClaimLinearizable(facts) ? 'quorum' : facts.guarantee,
      acks: replicas.length,
      required: facts.required,
      replicas,
      missing: replicasInMask(replicaIds, facts.unreachable & ~facts.answered),
      hinted: facts.hinted ?? 0,
      degraded: facts.degraded === true && replicas.length < facts.required,
      durableCopies: facts.durableCopies,
      rounds: Math.min(facts.rounds, ROUNDS_MAX),
      coordinator: this.coordinator,
      replayed: facts.replayed ?? false,
      superseded: facts.superseded ?? false,
      afterLatencyWrite: facts.afterLatencyWrite ?? false,
    });
  }
}

/** Packs the facts into a unique mixed-radix cache key, which stays below 2^53 for up to 9 replicas. */
function receiptCacheKey(facts: ReceiptFacts): number {
  let name = facts.answered * 2 ** 10 + (facts.unreachable & ~facts.answered);
  const add = (value: number, radix: number): void => {
    name = name * radix + Math.min(value, radix - 1);
  };
  add(OPERATION_KINDS.indexOf(facts.operation), 4);
  add(facts.level === 'ONE' ? 0 : facts.level === 'QUORUM' ? 1 : 2, 4);
  add(GUARANTEES.indexOf(facts.guarantee), 4);
  add(facts.required, 16);
  add(facts.durableCopies, 16);
  add(facts.rounds, ROUNDS_MAX + 1);
  add(facts.hinted ?? 0, 16);
  add((facts.degraded === true ? 1 : 0) + (facts.replayed === true ? 2 : 0) + (facts.superseded === true ? 4 : 0), 8);
  add((facts.decided === true ? 1 : 0) + (facts.afterLatencyWrite === true ? 2 : 0), 4);
  return name;
}
