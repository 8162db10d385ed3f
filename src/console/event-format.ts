/** Formats receipts and errors for the event feed. */
import { FulcrumError, messageOf } from '../core/errors.js';
import type { Level } from '../core/level.js';
import type { Guarantee, OperationKind, Receipt } from '../core/receipt.js';
import type { Lag } from './level-stats.js';

const GUARANTEE_LABELS: Readonly<Record<Guarantee, string>> = {
  linearizable: 'linearizable',
  quorum: 'overlapping quorums, last writer wins',
  eventual: 'eventual: may be stale or overwritten',
};

/** Formats a receipt. Timings are omitted so that equivalent receipts produce the same text and can be merged. */
export function formatReceiptEvent(receipt: Receipt): string {
  const { operation, level, guarantee, acks, required, replicas, rounds, coordinator } = receipt;
  const parts = [
    `${operation} at ${coordinator}, ${level}: ${GUARANTEE_LABELS[guarantee]}`,
    `${acks} of ${required} acks (${replicas.join(', ')})`,
    ...(receipt.degraded ? ['degraded: too few replicas responded for the consistency level'] : []),
    ...(receipt.missing.length > 0 ? [`no response from ${receipt.missing.join(', ')}`] : []),
    ...(receipt.mayDiverge === true ? ['may diverge: an unreachable replica may be taking writes'] : []),
    ...(receipt.afterLatencyWrite
      ? ['last written without consensus, so not linearizable until the next consensus write']
      : []),
    ...(receipt.hinted > 0 ? [`copies stored for hinted handoff: ${receipt.hinted}`] : []),
    ...(rounds > 0 ? [`${rounds} ${rounds === 1 ? 'round' : 'rounds'}`] : []),
  ];
  return parts.join('; ');
}

export function formatStaleEvent(receipt: Receipt, { versions, ms }: Lag): string {
  const behind = `${versions} ${versions === 1 ? 'version' : 'versions'} and ${Math.round(ms)} ms`;
  return `stale get at ${receipt.coordinator}, ${receipt.level}: ${behind} behind the last acknowledged write`;
}

/** Formats an error, stating the effect on the data before the cause. */
export function formatErrorEvent(node: string, operation: OperationKind, level: Level, error: FulcrumError): string {
  const meaning = operation === 'get' ? 'failed' : error.definite ? 'refused, not written' : 'outcome unknown';
  return `${operation} at ${node}, ${level}: ${meaning} (${error.code})${causeOf(error)}`;
}

function causeOf({ missing, required, received }: FulcrumError): string {
  const counted = required === undefined || received === undefined ? '' : `: ${received} of ${required} replicas`;
  return missing === undefined || missing.length === 0 ? counted : `${counted}; cannot reach ${missing.join(', ')}`;
}

/** Converts any thrown value to a FulcrumError. */
export function failureOf(error: unknown): FulcrumError {
  if (error instanceof FulcrumError) return error;
  const message = messageOf(error);
  return new FulcrumError({ code: 'UNAVAILABLE', message, definite: false, retryable: false }, { cause: error });
}
