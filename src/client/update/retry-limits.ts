/** The limits on retries after a conflict, which `update` and `transaction` share. */
import { refuse } from '../calls/settings.js';
import { TICK_MS } from '../timer-wheel.js';

const DEFAULT_ATTEMPTS = 25;
/** Bounds of the exponential backoff, with full jitter, after a conflict. */
export const BACKOFF_MIN_MS = 2;
export const BACKOFF_MAX_MS = 1_000;
/** The number of retries after a conflict that skip the backoff, provided that they reserve the key. */
export const IMMEDIATE_RETRIES = 3;
/** Delays a call's generic timeout error, so that a request in flight can fail first with a more specific error. */
export const DEADLINE_GRACE_MS = 3 * TICK_MS;

export function checkAttempts(attempts = DEFAULT_ATTEMPTS): number {
  if (Number.isSafeInteger(attempts) && attempts >= 1) return attempts;
  return refuse(`attempts must be a whole number of at least 1, not ${String(attempts)}`);
}
