/** The opaque string with which any process can resolve a transaction that has no idempotency key. */
import type { Ballot } from '../register/ballot.js';
import { formatHandle, parseHandle } from '../register/operation-id.js';
import { SLOT_COUNT, slotKey } from './slot.js';

interface TransactionIdentity {
  readonly slot: number;
  readonly id: Ballot;
}

export function formatTransactionHandle({ slot, id }: TransactionIdentity): string {
  return `${formatHandle(slotKey(slot), { id, form: 'consensus' })}/${slot}`;
}

/** Returns undefined if the handle is malformed, was altered or belongs to a write of a single key. */
export function parseTransactionHandle(text: string): TransactionIdentity | undefined {
  const [, handle = '', digits] = /^(.*)\/(\d{1,4})$/.exec(text) ?? [];
  const slot = Number(digits);
  const identity = slot < SLOT_COUNT ? parseHandle(slotKey(slot), handle) : undefined;
  return identity && { slot, id: identity.id };
}
