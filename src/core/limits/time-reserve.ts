/**
 * How much of its timeout a call keeps for itself while it waits. A write that starts later could still be in flight at
 * its deadline, with an unknown outcome, whereas one that never started fails definitely.
 */

/** Property 2: covers the network and a pause of either side. */
const MARGIN_MS = 250;
/** Property 1: leaves most of a timeout for waiting. */
const TIMEOUT_SHARE_MAX = 0.25;
/** Property 2: the latency to assume for a write that may have to wait for other clients, or for a restarted node. */
export const CONTENDED_LATENCY_MS = 375;

/** @param latencyMs - how long such a call has taken lately */
export function timeReserveMs(timeoutMs: number, latencyMs: number): number {
  return Math.min(timeoutMs * TIMEOUT_SHARE_MAX, MARGIN_MS + 2 * latencyMs);
}
