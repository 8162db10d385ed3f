import { BURST_CALLS, LARGE_BYTES_PER_MS } from '../defaults.js';

/**
 * How long an answer may take that comes with those to so many calls, behind so many bytes, in milliseconds; `usualMs`: for
 * one by itself. To ask again sooner would throw away work that is nearly done, and add more where there is too much.
 */
export function attemptTime(usualMs: number, calls: number, bytes: number): number {
  return usualMs * Math.max(1, calls / BURST_CALLS) + bytes / LARGE_BYTES_PER_MS;
}
