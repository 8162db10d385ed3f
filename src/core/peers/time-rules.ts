/** Decides which writes a node's time may date, and what it may discard by age (docs/protocol.md rule 30). */
import { CLOCK_BOUND_MS, OPERATION_LIFETIME_MS } from '../defaults.js';
import { servesWithoutMajority, type Policy } from '../policy.js';
import { hasPlaceholderId } from '../register/assigned-id.js';
import type { Micros } from '../register/ballot.js';
import { hasTtl } from '../register/operation.js';
import { BALLOT_STEP_MAX_MICROS, type ReplicaRecord } from '../register/register.js';
import type { MutateRequest } from '../requests/request.js';
import type { MajorityTime } from './majority-clock.js';

const MAX_SKEW: Micros = CLOCK_BOUND_MS * 1_000;
/** The most by which a timestamp may be too early without harm: half of the grace period's margin over watch cursors. */
const HARMLESS_LAG: Micros = 30 * 60_000_000;

/**
 * Whether only a node with a supported time may accept the write. A write that may run without a majority may also run
 * without a majority's time.
 */
export function needsSupportedTime({ operation, idempotencyKey }: MutateRequest, policy: Policy): boolean {
  if (idempotencyKey !== null) return true;
  return hasTtl(operation.mutation) && (operation.form === 'consensus' || !servesWithoutMajority(policy));
}

/**
 * Returns how far the write's operation time is behind, if that is a reason to refuse it: an expiry would be dated by the
 * slower of two disputed clocks, or the time matters and is too old for a retry. Returns undefined if the write may run.
 *
 * @param isWithinLifetime - whether the sender repeats an operation only within the operation lifetime
 */
export function lagOfWrite(
  { operation, idempotencyKey }: MutateRequest,
  { now, latest = now }: MajorityTime,
  isWithinLifetime: boolean,
): Micros | undefined {
  const time = hasPlaceholderId(operation) ? now : operation.id.time;
  const createsExpiry = idempotencyKey !== null || hasTtl(operation.mutation);
  if (createsExpiry && Math.max(time, now) < latest - 2 * MAX_SKEW) return latest - time;
  const isTooOld = isWithinLifetime && time < now - OPERATION_LIFETIME_MS * 1_000 - 2 * MAX_SKEW;
  return isTooOld && (createsExpiry || operation.form !== 'consensus') ? now - time : undefined;
}

/**
 * Makes a TTL count from the write's arrival if its operation time is far from that (rule 30g). Whether a retry, a wrong
 * clock or a key's floor explains the difference does not matter.
 */
export function withTtlStart(request: MutateRequest, { now, latest }: MajorityTime, waitedMs = 0): MutateRequest {
  const { operation } = request;
  const isUndisputed = latest !== undefined && latest - now <= 2 * MAX_SKEW;
  if (!isUndisputed || !hasTtl(operation.mutation) || hasPlaceholderId(operation)) return request;
  const ttlStart = latest - Math.round(waitedMs * 1_000);
  return Math.abs(ttlStart - operation.id.time) > 2 * MAX_SKEW
    ? { ...request, operation: { ...operation, ttlStart } }
    : request;
}

/** Whether the key refuses every operation ID up to the present, as it may after the clocks were set back (rule 30f). */
export function hasFutureFloor({ state, maxOpTime }: ReplicaRecord, now: Micros): boolean {
  return (state === null || state.blind ? maxOpTime : state.windowFloor) > now + MAX_SKEW;
}

/** Whether the time only just follows the key's newest operation, so that no caller can push a floor further ahead. */
export function followsNewest(time: Micros, { state, maxOpTime }: ReplicaRecord): boolean {
  // A key without a state takes its floor from purged tombstones, which differ between replicas.
  return state === null || time <= maxOpTime + BALLOT_STEP_MAX_MICROS;
}

/**
 * Returns the time by which the node may discard what is older than `ageMs`, or 0 if it must wait. After a clock was
 * far behind, the node waits for `ageMs`, because whatever that clock dated looks older than it is.
 */
export function discardTime({ now, latest, slowest, slowestSeenMsAgo }: MajorityTime, ageMs: number): Micros {
  return latest === undefined || (slowest < latest - HARMLESS_LAG && slowestSeenMsAgo < ageMs) ? 0 : now;
}
