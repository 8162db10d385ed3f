import type { OperationKind, ReceiptShape } from '../../core/receipt.js';
import type { MutateReply } from '../../core/requests/request.js';
import type { TransactionContext } from './context.js';
import type { PendingRequest } from '../requests/pending-request.js';

/** The replies to a transaction's locks and reads. */
export type StepReplies = readonly Pick<MutateReply, 'receipt' | 'accepted' | 'counter'>[];

interface ReceiptParts {
  readonly operation: OperationKind;
  /** The receipt of the last step, which supplies the replicas. */
  readonly last: ReceiptShape;
  /** The steps before it, which ran in parallel. */
  readonly earlier: readonly { readonly receipt: ReceiptShape }[];
  readonly replayed: boolean;
}

/** Joins two groups of parallel steps. The rounds of the later steps then include those of the earlier ones. */
export function concatStepReplies(earlier: StepReplies, later: StepReplies): StepReplies {
  if (later.length === 0) return earlier;
  const before = Math.max(0, ...earlier.map(({ receipt }) => receipt.rounds));
  return [
    ...earlier,
    ...later.map((step) => ({ ...step, receipt: { ...step.receipt, rounds: before + step.receipt.rounds } })),
  ];
}

/** Returns the last step of a request that ends without a decision. It supplies the replicas, and adds no round. */
export function readOnlyFinalReceipt(reads: StepReplies): ReceiptShape {
  return { ...reads.at(-1)!.receipt, rounds: 0 };
}

/**
 * Combines the receipts of a transaction's steps. The weakest step sets the guarantee. It is at most `quorum` while the
 * policy allows last-writer-wins writes, because one can replace an intent without any step noticing.
 */
export function transactionReceipt(
  { shapes }: TransactionContext,
  { replicas }: PendingRequest,
  { operation, last, earlier, replayed }: ReceiptParts,
): ReceiptShape {
  let { guarantee, afterLatencyWrite } = last;
  if (shapes.ordersByTime && guarantee === 'linearizable') guarantee = 'quorum';
  let rounds = 0;
  for (const { receipt } of earlier) {
    if (receipt.guarantee !== 'linearizable') guarantee = 'quorum';
    afterLatencyWrite ||= receipt.afterLatencyWrite;
    rounds = Math.max(rounds, receipt.rounds);
  }
  rounds += last.rounds;
  const isFromSlot = last.missing.length === 0 && last.replicas.every((id) => replicas.includes(id));
  if (!isFromSlot || earlier.some(({ receipt }) => receipt.missing.length > 0)) {
    const absent = new Set([...last.missing, ...earlier.flatMap(({ receipt }) => receipt.missing)]);
    const missing = [...absent].filter((id) => !last.replicas.includes(id));
    return { ...last, operation, guarantee, afterLatencyWrite, rounds, replayed, missing };
  }
  // A cached receipt is sent once per frame.
  return shapes.of(replicas, {
    operation,
    level: 'QUORUM',
    guarantee,
    required: last.required,
    answered: last.replicas.reduce((mask, id) => mask | (1 << replicas.indexOf(id)), 0),
    unreachable: 0,
    durableCopies: last.durableCopies,
    rounds,
    replayed,
    afterLatencyWrite,
  });
}
