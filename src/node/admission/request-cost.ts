/** What admission control needs to know about a client's request. */
import { LIST_BATCH_MAX } from '../../core/defaults.js';
import { KEY_COST, pageWorkCost, STEPS, type WorkKind } from '../../core/limits/work-cost.js';
import type { TransactionItem } from '../../core/register/transaction.js';
import { isLockRecord, isLockQueue } from '../../core/requests/lock-queue.js';
import { isRangeRequest, isTransaction, sizeOf, type Request } from '../../core/requests/request.js';

/** Property 2: a value of this size costs a node about as much as a small write does. */
const BYTES_PER_UNIT = 8 * 1024;

export function kindOf(request: Request): WorkKind {
  if (request.kind !== 'mutate') return 'read';
  return isTransaction(request) ? 'commit' : 'write';
}

export function itemsOf(request: Request): readonly TransactionItem[] | undefined {
  const mutation = request.kind === 'mutate' ? request.operation.mutation : undefined;
  return mutation?.kind === 'transaction' ? mutation.items : undefined;
}

export function costOf(request: Request): number {
  if (isRangeRequest(request)) return pageWorkCost(Math.min(Math.max(0, request.limit), LIST_BATCH_MAX));
  // A read with a reservation waits for another client.
  if (request.kind === 'get') return request.reservation === undefined ? KEY_COST.read : 0;
  const keys = Math.max(1, itemsOf(request)?.length ?? 1);
  return sizeOf(request) / BYTES_PER_UNIT + keys * KEY_COST[kindOf(request)] * writesOf(request);
}

export function stepsOf(request: Request): number {
  return STEPS[kindOf(request)] * writesOf(request);
}

/** A write with an idempotency key also writes that key's record. */
function writesOf(request: Request): number {
  return request.kind === 'mutate' && request.idempotencyKey !== null && !isTransaction(request) ? 2 : 1;
}

/** Whether the request may renew or release a lock, or a place in its queue, whichever release of the SDK sends it. */
export function maintainsLock(request: Request): boolean {
  if (request.kind !== 'mutate') return false;
  const { mutation } = request.operation;
  if (mutation.kind !== 'put' || mutation.expect === null || mutation.expect === 'absent') return false;
  return isLockQueue(request.key, mutation) || isLockRecord(mutation);
}
