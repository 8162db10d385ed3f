/**
 * How much of its timeout a call keeps for itself while it waits in the client. A write that is sent later could still
 * be in flight at its deadline, with an unknown outcome, whereas one that was never sent fails definitely.
 */

/** Covers the network and a pause of either side. */
const MARGIN_MS = 250;
const TIMEOUT_SHARE_MAX = 0.25;
/** The latency to assume for a write that may have to wait for other clients. */
export const CONTENDED_LATENCY_MS = 375;

/** @param latencyMs - how long such a call has taken lately */
export function timeReserveMs(timeoutMs: number, latencyMs: number): number {
  return Math.min(timeoutMs * TIMEOUT_SHARE_MAX, MARGIN_MS + 2 * latencyMs);
}
