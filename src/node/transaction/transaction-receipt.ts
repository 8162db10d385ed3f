import type { OperationKind, ReceiptShape } from '../../core/receipt.js';
import type { CoordinatorContext } from '../requests/coordinator-context.js';
import type { PendingRequest } from '../requests/pending-request.js';

interface Steps {
  readonly operation: OperationKind;
  /** The receipt of the last step, which supplies the replicas. */
  readonly last: ReceiptShape;
  /** The steps before it, which ran in parallel. */
  readonly earlier: readonly { readonly receipt: ReceiptShape }[];
  readonly replayed: boolean;
}

/** Combines the receipts of a transaction's steps. The weakest step sets the guarantee. */
export function transactionReceipt(
  { shapes }: CoordinatorContext,
  { replicas }: PendingRequest,
  { operation, last, earlier, replayed }: Steps,
): ReceiptShape {
  let { guarantee, afterLatencyWrite } = last;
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
    decided: true,
  });
}
