/** How much of a call's timeout a commit needs. A commit that is sent later could end with an unknown outcome. */
import { WRITE_RESERVE_MS, WRITE_RESERVE_SHARE } from '../update/retry-limits.js';

/**
 * The time reserved for a commit under contention, when it may wait for locks and many calls reach their deadlines
 * together.
 */
export const CONTENDED_RESERVE_MS = 1_000;
/** Without contention, a commit takes about as long as this many reads. */
const COMMIT_TO_READ_TIME_RATIO = 3;
/** The time for a request to reach its node and for the reply to return, even across continents. */
const NETWORK_RESERVE_MS = 250;

export function contendedReserveMs(timeoutMs: number): number {
  return Math.min(timeoutMs * WRITE_RESERVE_SHARE, CONTENDED_RESERVE_MS);
}

/** @param readMs - the duration of the transaction's fastest read */
export function uncontendedReserveMs(timeoutMs: number, readMs = 0): number {
  return Math.min(contendedReserveMs(timeoutMs), Math.max(WRITE_RESERVE_MS, COMMIT_TO_READ_TIME_RATIO * readMs));
}

/** Returns how much of the call's remaining time the node may use. */
export function serverCommitTimeoutMs(leftMs: number): number {
  return Math.max(1, Math.ceil(leftMs - Math.min(leftMs * WRITE_RESERVE_SHARE, NETWORK_RESERVE_MS)));
}
