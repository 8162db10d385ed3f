/**
 * Returns an exponential backoff delay: `minMs` for the first retry (`retry` 0), doubled for each further one, up to
 * `maxMs`. Callers apply their own jitter.
 */
export function exponentialBackoffMs(retry: number, minMs: number, maxMs: number): number {
  return Math.min(maxMs, minMs * 2 ** retry);
}
