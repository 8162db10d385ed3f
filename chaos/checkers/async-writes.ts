/**
 * What a history may show of an asynchronous write: a write at ONE under PC/EC, which is acknowledged early and
 * applied by consensus later (docs/protocol.md rule 33).
 */
import { OP_WINDOW_SIZE, OPERATION_LIFETIME_MS } from '../../src/core/defaults.js';
import { isAcknowledged, isConditional, isLinearizable, type Operation } from './operation.js';

/** The conditions of a run that limit what its asynchronous writes guarantee. */
export interface AsyncWriteLimits {
  /** The most by which the callers' clocks differed, or Infinity if that is unknown. */
  readonly clockSkewMs: number;
  /** The nodes that crashed, lost data or were removed. A write that only they had may be lost. Default: none. */
  readonly failedNodes?: readonly string[] | undefined;
  /** The number of operations in a key's window. Default: 32, as on a real node. */
  readonly windowSize?: number | undefined;
}

export function isAsyncWrite(operation: Operation): boolean {
  const isPlain = !isConditional(operation) && !operation.named;
  return isAcknowledged(operation) && isPlain && operation.receipt?.level === 'ONE' && !isLinearizable(operation);
}

/**
 * Whether an asynchronous write may be dropped although no later write is applied.
 *
 * @param endsMs - when the other mutations of its key ended, including those that wrote nothing
 */
export function mayBeDropped(
  write: Pick<Operation, 'startMs' | 'receipt'>,
  endsMs: readonly number[],
  limits: AsyncWriteLimits,
): boolean {
  const { clockSkewMs, failedNodes = [], windowSize = OP_WINDOW_SIZE } = limits;
  const { coordinator, replicas = [] } = write.receipt!;
  if (failedNodes.some((node) => node === coordinator || replicas.includes(node))) return true;
  // The window also records calls that write nothing, such as failed conditions. Evicting a later one passes the write.
  const leadsMs = endsMs.map((endMs) => endMs + clockSkewMs - write.startMs).filter((leadMs) => leadMs >= 0);
  return leadsMs.length >= windowSize || leadsMs.some((leadMs) => leadMs >= OPERATION_LIFETIME_MS);
}
