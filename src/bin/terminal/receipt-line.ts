import type { Receipt } from '../../core/receipt.js';
import type { MutateResult } from '../../index.js';
import type { Output } from './output.js';

/** Formats a receipt as one line: level, guarantee, acknowledging replicas and server latency. */
export function receiptLine(receipt: Receipt): string {
  const { level, guarantee, acks, replicas, missing, serverMs } = receipt;
  const who = replicas.length === 0 ? '' : ` (${replicas.join(', ')})`;
  const parts = [`${level}, ${guarantee}`, `${acks} ${acks === 1 ? 'ack' : 'acks'}${who}`];
  if (receipt.local !== undefined) parts.push(`${receipt.local.guarantee} within ${receipt.local.datacenter}`);
  if (missing.length > 0) parts.push(`without ${missing.join(', ')}`);
  if (receipt.degraded) parts.push('degraded');
  if (receipt.mayDiverge === true) parts.push('may diverge: an unreachable replica may be taking writes');
  if (receipt.superseded) parts.push('superseded by a newer write');
  if (receipt.afterLatencyWrite)
    parts.push('last written without consensus: this key is linearizable again after its next consensus write');
  parts.push(`${serverMs.toFixed(1)} ms`);
  return parts.join(' · ');
}

/** Prints a write's result and receipt. `done` is the summary, such as "stored greeting". */
export function printWriteResult(
  key: string,
  { version, existed, receipt }: MutateResult,
  done: string,
  output: Output,
): void {
  output.result(
    { key, version, existed: existed ?? null, receipt },
    `${done}  ${output.style.dim(receiptLine(receipt))}`,
  );
}
