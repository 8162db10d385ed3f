/** What admission control needs to know about a client's request. */
import { LIST_BATCH_MAX } from '../../core/defaults.js';
import {
  COMMIT_COST_PER_KEY,
  IDEMPOTENT_WRITE_COST,
  pageWorkCost,
  READ_COST,
  WRITE_COST,
} from '../../core/limits/work-cost.js';
import { isRangeRequest, isTransaction, sizeOf, type Request } from '../../core/requests/request.js';

/** A value of this size costs a node about as much as a small write does. */
const BYTES_PER_UNIT = 8 * 1024;
const READ_ROUND_TRIPS = 2;
/** Each further step of a write shares a frame and a disk sync with others. A node is efficient only if they are many. */
const BATCHING_MS = 35;

export function costOf(request: Request): number {
  if (isRangeRequest(request)) return pageWorkCost(Math.min(Math.max(0, request.limit), LIST_BATCH_MAX));
  // A read with a reservation waits for another client, whose write must not wait for it in turn.
  if (request.kind === 'get') return request.reservation === undefined ? READ_COST : 0;
  const { mutation } = request.operation;
  const bytesCost = sizeOf(request) / BYTES_PER_UNIT;
  if (mutation.kind !== 'transaction')
    return bytesCost + (request.idempotencyKey === null ? WRITE_COST : IDEMPOTENT_WRITE_COST);
  const isRead = mutation.action === 'snapshot' || mutation.action === 'validate';
  return bytesCost + Math.max(1, mutation.items.length) * (isRead ? WRITE_COST : COMMIT_COST_PER_KEY);
}

/** Returns how long the request may take in service before any of that time counts as queueing. */
export function baseLatencyMs(request: Request, roundTripMs: number): number {
  const rounds = roundTripsOf(request);
  return rounds * roundTripMs + (rounds - READ_ROUND_TRIPS) * BATCHING_MS;
}

function roundTripsOf(request: Request): number {
  if (request.kind !== 'mutate') return READ_ROUND_TRIPS;
  if (isTransaction(request)) return 8;
  return request.idempotencyKey === null ? 3 : 6;
}

/**
 * Whether the request may renew or release a lock, or look up an outcome. To a node these are small writes that are
 * conditional on a version, whichever release of the SDK sends them.
 */
export function mayBeUrgent(request: Request): boolean {
  if (request.kind !== 'mutate') return request.reservation !== undefined;
  const { mutation } = request.operation;
  if (mutation.kind === 'transaction') return mutation.action === 'resolve';
  return mutation.expect !== null && mutation.expect !== 'absent' && sizeOf(request) < BYTES_PER_UNIT;
}
