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
  // A node refuses the remaining uses from every client.
  writtenSnapshotItem: ['read', 'write'],
  lock: ['write'],
  release: ['write'],
} as const satisfies Record<string, readonly KeyRight[]>;

/** What a request does with one key. */
export type KeyUse = keyof typeof REQUIRED_RIGHTS;

export function itemUse(action: TransactionAction, isWritten: boolean): KeyUse {
  if (!isWritten) return 'readItem';
  return action === 'snapshot' ? 'writtenSnapshotItem' : 'writtenItem';
}

/** Returns the result of the first `check` that has one. A transaction's own key is its slot, which is not checked. */
export function findInKeyUses<T>(
  request: GetRequest | MutateRequest,
  check: (use: KeyUse, key: string) => T | undefined,
): T | undefined {
  if (request.kind === 'get') return check(request.reservation === undefined ? 'get' : 'reservingGet', request.key);
  const { mutation } = request.operation;
  if (mutation.kind !== 'transaction') return check(mutation.kind, request.key);
  for (const { key, write } of mutation.items) {
    const found = check(isAddition(write) ? 'increment' : itemUse(mutation.action, write !== null), key);
    if (found !== undefined) return found;
  }
  return undefined;
}

/**
 * Whether the request needs `write` on at least one prefix, whatever its keys are. Such a transaction records an
 * outcome, which can keep a write from being applied.
 */
export function needsAnyWriteRight(request: GetRequest | MutateRequest): boolean {
  if (request.kind === 'get') return false;
  const { mutation } = request.operation;
  return mutation.kind === 'transaction' && (request.idempotencyKey !== null || mutation.action === 'resolve');
}
