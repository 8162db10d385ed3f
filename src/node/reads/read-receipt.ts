/** Builds a read's receipt, which tells the client what consistency guarantee the read achieved. */
import type { State } from '../../core/register/state.js';
import { countBits, majority } from '../../core/level.js';
import type { Guarantee, ReceiptShape, ReceiptShapeCache } from '../../core/receipt.js';
import type { PendingRequest } from '../requests/pending-request.js';

export interface ReadPlan {
  /** Number of replicas that must reply or, for a consistent read, agree. */
  readonly required: number;
  /** If true, the replicas must agree (docs/protocol.md rule 9). Otherwise the newest reply wins. */
  readonly consistent: boolean;
  /**
   * Whether the read uses fewer replicas than its consistency level requires, as a policy that favours availability
   * allows.
   */
  readonly degraded: boolean;
}

/** The result of a read. Replica sets are bitmasks in ring order. */
interface Read {
  readonly state: State | null;
  readonly expired: boolean;
  /** Bitmask of the replicas that hold the returned record. */
  readonly holding: number;
  readonly answered: number;
  readonly rounds: number;
}

export function readReceipt(
  shapes: ReceiptShapeCache,
  pending: PendingRequest,
  plan: ReadPlan,
  read: Read,
): ReceiptShape {
  const { state, expired, holding, answered, rounds } = read;
  const { request } = pending;
  return pending.receipt(shapes, {
    guarantee: expired || pending.level === 'ONE' ? 'eventual' : guaranteeOf(pending.replicas.length, plan, read),
    answered,
    durableCopies: countBits(holding),
    rounds,
    degraded: plan.degraded,
    afterLatencyWrite: plan.consistent && state?.lww === true,
    decided: request.kind === 'get' && request.validation !== undefined,
  });
}

/**
 * Returns the read's guarantee. It is at most `quorum` if the state came from a last-writer-wins write or is not on a
 * majority (docs/protocol.md rule 12).
 */
export function guaranteeOf(
  replicas: number,
  { required, consistent, degraded }: ReadPlan,
  { state, holding }: { readonly state: Pick<State, 'lww'> | null; readonly holding: number },
): Guarantee {
  if (required < majority(replicas)) return 'eventual';
  if (!consistent) return degraded ? 'eventual' : 'quorum';
  return state?.lww === true || countBits(holding) < majority(replicas) ? 'quorum' : 'linearizable';
}
