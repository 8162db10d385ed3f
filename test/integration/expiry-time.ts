/** Covers Cassandra's rounding to seconds, and the error of a client's estimate of the cluster's clock. */
const CLOCK_ERROR_MS = 2_000;

/** Whether `expiresAtMs` can result from a write with this TTL between `startedMs` and now. */
export function matchesTtl(expiresAtMs: number | undefined, ttlMs: number, startedMs: number): boolean {
  if (expiresAtMs === undefined) return false;
  const writtenMs = expiresAtMs - ttlMs;
  return writtenMs >= startedMs - CLOCK_ERROR_MS && writtenMs <= Date.now() + CLOCK_ERROR_MS;
}
