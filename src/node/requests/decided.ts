/** The answer to a mutation that a majority has decided. */
import type { Ballot } from '../../core/register/ballot.js';
import { countBits, replicasIn, requiredReplicas } from '../../core/level.js';
import type { Decided } from '../../core/register/mutation.js';
import type { Guarantee, ReceiptShape } from '../../core/receipt.js';
import type { MutateReply, MutateRequest } from '../../core/request.js';
import type { Pending } from './pending.js';
import type { Found, Shortfall } from '../../core/refusals.js';
import { serverMicros, unreachableOf, type Tools } from './tools.js';

/** Who holds what was decided, as bits in ring order. */
interface Holders {
  /** Replicas that hold it under its very ballot. */
  readonly accepted: number;
  /** That, or a later one. */
  readonly acknowledged: number;
  readonly rounds: number;
  readonly degraded: boolean;
}

export function receiptOf(
  { shapes }: Tools,
  pending: Pending<MutateRequest>,
  { weak, replayed, superseded }: Pick<Decided, 'weak' | 'replayed' | 'superseded'>,
  { accepted, acknowledged, rounds, degraded }: Holders,
): ReceiptShape {
  const { operation, name } = pending.request;
  // A latency write that had to be prepared vouches for overlapping quorums only (rules 11 and 12).
  const guarantee: Guarantee = weak || operation.form === 'latency' ? 'quorum' : 'linearizable';
  return pending.receipt(shapes, {
    guarantee,
    answered: acknowledged,
    durableCopies: superseded === true ? 0 : countBits(accepted),
    rounds,
    degraded: degraded && shapes.mayDegrade,
    replayed,
    superseded,
    afterLatencyWrite: weak,
    decided: operation.mutation.expect !== null || name !== null,
  });
}

/** What the mutation did, or found, under this ballot. */
export function foundBy(
  { clock }: Tools,
  { startedMs }: Pending,
  { version, existed }: Decided,
  accepted: Ballot,
  receipt: ReceiptShape,
): MutateReply & Found {
  return { kind: 'mutated', version, accepted, existed, receipt, serverMicros: serverMicros(clock, startedMs) };
}

/** What is missing for the level; `acknowledged`: who holds the write, as bits in ring order, 0 where that is not known. */
export function shortfallOf(tools: Tools, { homes, level }: Pending, acknowledged: number): Shortfall {
  const required = requiredReplicas(level, homes.length);
  const missing = replicasIn(homes, acknowledged === 0 ? unreachableOf(tools, homes) : ~acknowledged);
  return { level, required, received: homes.length - missing.length, missing };
}
