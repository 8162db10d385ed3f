/** What admission control needs to know about a client's request. */
import { LIST_BATCH_MAX } from '../../core/defaults.js';
import { KEY_COST, pageWorkCost, type WorkKind } from '../../core/limits/work-cost.js';
import { isLockRecord, isLockQueue } from '../../core/requests/lock-queue.js';
import { isRangeRequest, isTransaction, sizeOf, type Request } from '../../core/requests/request.js';

/** Property 2: a value of this size costs a node about as much as a small write does. */
const BYTES_PER_UNIT = 8 * 1024;
/** Property 1: the steps of a request, each of which may take a round trip. An idempotency key doubles a write's. */
const STEPS: Readonly<Record<WorkKind, number>> = { read: 2, write: 3, commit: 8 };

export function kindOf(request: Request): WorkKind {
  if (request.kind !== 'mutate') return 'read';
  return isTransaction(request) ? 'commit' : 'write';
}

export function costOf(request: Request): number {
  if (isRangeRequest(request)) return pageWorkCost(Math.min(Math.max(0, request.limit), LIST_BATCH_MAX));
  // A read with a reservation waits for another client.
  if (request.kind === 'get') return request.reservation === undefined ? KEY_COST.read : 0;
  const { mutation } = request.operation;
  const keys = mutation.kind === 'transaction' ? Math.max(1, mutation.items.length) : 1;
  return sizeOf(request) / BYTES_PER_UNIT + keys * KEY_COST[kindOf(request)];
}

export function stepsOf(request: Request): number {
  const kind = kindOf(request);
  return kind === 'write' && request.kind === 'mutate' && request.idempotencyKey !== null
    ? 2 * STEPS.write
    : STEPS[kind];
}

/** Whether the request may renew or release a lock, or a place in its queue, whichever release of the SDK sends it. */
export function maintainsLock(request: Request): boolean {
  if (request.kind !== 'mutate') return false;
  const { mutation } = request.operation;
  if (mutation.kind !== 'put' || mutation.expect === null || mutation.expect === 'absent') return false;
  return isLockQueue(request.key, mutation) || isLockRecord(mutation);
}
