import { TIMEOUT_SCALING_FROM_CALLS, LARGE_BYTES_PER_MS } from '../defaults.js';

/**
 * Scales `usualMs`, the timeout of a single attempt, by the calls and bytes in flight. Retrying sooner would discard
 * nearly finished work and add to the overload.
 */
export function scaledTimeoutMs(usualMs: number, calls: number, bytes: number): number {
  return usualMs * Math.max(1, calls / TIMEOUT_SCALING_FROM_CALLS) + bytes / LARGE_BYTES_PER_MS;
}
