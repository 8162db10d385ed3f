/** Decides which writes a node's time may date, and what it may discard by age (docs/protocol.md rule 30). */
import { CLOCK_BOUND_MS, OPERATION_LIFETIME_MS } from '../defaults.js';
import { hasPlaceholderId } from '../register/assigned-id.js';
import type { Micros } from '../register/ballot.js';
import { hasTtl } from '../register/operation.js';
import type { MutateRequest } from '../requests/request.js';
import type { MajorityTime } from './majority-clock.js';

const MAX_SKEW: Micros = CLOCK_BOUND_MS * 1_000;
/** The most by which a timestamp may be too early without harm: half of the grace period's margin over watch cursors. */
const HARMLESS_LAG: Micros = 30 * 60_000_000;

/** Whether the write's operation time decides when something expires: its value, or its idempotency record. */
function createsExpiry({ operation: { mutation }, idempotencyKey }: MutateRequest): boolean {
  return hasTtl(mutation) || idempotencyKey !== null;
}

/**
 * Returns how far the write's operation time may be behind the correct time, if that is a reason to refuse it: a value
 * would expire early, or a last-writer-wins write would lose to an earlier one. Returns `unknown` if the node cannot
 * tell, and undefined if the write may run.
 *
 * @param isWithinLifetime - whether the sender repeats an operation only within the operation lifetime
 */
export function lagOfWrite(
  request: MutateRequest,
  { now, latest, slowest }: MajorityTime,
  isWithinLifetime: boolean,
): Micros | 'unknown' | undefined {
  const { operation } = request;
  const time = hasPlaceholderId(operation) ? now : operation.id.time;
  const isOfSlowClock = (correct: Micros): boolean => time <= slowest + MAX_SKEW && slowest < correct - 2 * MAX_SKEW;
  if (!createsExpiry(request)) return operation.form !== 'consensus' && isOfSlowClock(now) ? now - time : undefined;
  if (latest === undefined) return 'unknown';
  const isTooOld = isWithinLifetime && time < latest - OPERATION_LIFETIME_MS * 1_000 - 2 * MAX_SKEW;
  return isTooOld || isOfSlowClock(latest) ? latest - time : undefined;
}

/**
 * Returns the time by which the node may discard what is older than `ageMs`, or 0 if it must wait. After a clock was
 * far behind, the node waits for `ageMs`, because whatever that clock dated looks older than it is.
 */
export function discardTime({ now, latest, slowest, slowestSeenMsAgo }: MajorityTime, ageMs: number): Micros {
  return latest === undefined || (slowest < latest - HARMLESS_LAG && slowestSeenMsAgo < ageMs) ? 0 : now;
}
