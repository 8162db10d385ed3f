/** The permissions that a request needs on each of its keys. Every interface of a node takes them from this table. */
import type { Right } from './permissions.js';
import { isAddition } from '../register/counter.js';
import type { TransactionAction } from '../register/transaction.js';
import type { GetRequest, MutateRequest } from '../requests/request.js';

export type KeyRight = Exclude<Right, 'admin'>;

/** A request that returns a value needs `read`. One that changes a key or delays its writers needs `write`. */
export const REQUIRED_RIGHTS = {
  get: ['read'],
  reservingGet: ['read', 'write'],
  put: ['write'],
  delete: ['write'],
  increment: ['read', 'write'],
  readItem: ['read'],
  writtenItem: ['write'],
  // No client may make the following requests, whatever its permissions.
  writtenSnapshotItem: ['read', 'write'],
  lock: ['write'],
  release: ['write'],
} as const satisfies Record<string, readonly KeyRight[]>;

/** What a request does with one key. */
export type KeyUse = keyof typeof REQUIRED_RIGHTS;

export function transactionItemUse(action: TransactionAction, isWritten: boolean): KeyUse {
  if (!isWritten) return 'readItem';
  return action === 'snapshot' ? 'writtenSnapshotItem' : 'writtenItem';
}

/**
 * Calls `check` for each key that the request uses, and returns the first result other than undefined. For a
 * transaction, only the keys of its items are checked: the request's own key is an internal slot.
 */
export function findInKeyUses<T>(
  request: GetRequest | MutateRequest,
  check: (use: KeyUse, key: string) => T | undefined,
): T | undefined {
  if (request.kind === 'get') return check(request.reservation === undefined ? 'get' : 'reservingGet', request.key);
  const { mutation } = request.operation;
  if (mutation.kind !== 'transaction') return check(mutation.kind, request.key);
  for (const { key, write } of mutation.items) {
    const found = check(isAddition(write) ? 'increment' : transactionItemUse(mutation.action, write !== null), key);
    if (found !== undefined) return found;
  }
  return undefined;
}

/**
 * Whether the caller needs the `write` permission on at least one prefix, regardless of the request's keys. This
 * applies to transactions that record an outcome, because a recorded outcome can prevent a write from being applied.
 */
export function needsAnyWriteRight(request: GetRequest | MutateRequest): boolean {
  if (request.kind === 'get') return false;
  const { mutation } = request.operation;
  return mutation.kind === 'transaction' && (request.idempotencyKey !== null || mutation.action === 'resolve');
}
