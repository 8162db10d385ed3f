/** A client's request to change or read several keys atomically (docs/protocol.md). */
import { VALUE_BYTES_MAX } from '../defaults.js';
import { hashBytes, hashText } from '../util/hash.js';
import { isAddition, type Increment } from './counter.js';
import { pendingBytes } from './intent.js';
import type { ValueEncoding } from './state.js';
import { formatVersion, type Version } from './version.js';

export const TRANSACTION_KEYS_MAX = 100;
/** The limit on the values that a transaction writes or a snapshot returns. */
export const TRANSACTION_BYTES_MAX = VALUE_BYTES_MAX;

/**
 * - `commit`: applies the writes if all checks hold. An idempotency key records success or failure.
 * - `try`: like `commit`, for a caller that retries with other items. An idempotency key records only success, and
 *   `replayed` in the receipt means that another operation used it.
 * - `validate`: like `try`, but has no writes and records nothing.
 * - `snapshot`: reads the keys.
 * - `resolve`: has no items, and looks up the outcome of the operation id or the idempotency key.
 */
export const TRANSACTION_ACTIONS = ['commit', 'try', 'validate', 'snapshot', 'resolve'] as const;
export type TransactionAction = (typeof TRANSACTION_ACTIONS)[number];

export interface ValueWrite {
  /** Null deletes the key. */
  readonly value: Uint8Array | null;
  readonly encoding: ValueEncoding;
  /** 0 for no expiry. `KEEP_EXPIRY` keeps that of the replaced value, if there is one, and needs no check. */
  readonly ttlMs: number;
}

export const DELETION: ValueWrite = { value: null, encoding: 'bytes', ttlMs: 0 };

/**
 * An item has one write, so the SDK combines a key's calls. It computes an increment that follows a put or a delete
 * with `addTo`. Increments a and b become one of `a.by + b.by` with the TTL of a, whose bounds are those of b,
 * intersected with those of a shifted by `b.by`.
 */
export type ItemWrite = ValueWrite | Increment;

export interface TransactionItem {
  readonly key: string;
  readonly expect: 'absent' | Version | null;
  readonly write: ItemWrite | null;
}

/**
 * A request to check, write or read several keys atomically. It is sent as a write to a slot, an internal key that
 * records commits. Any slot may be chosen, but every retry must use the same one.
 */
export interface Transaction {
  readonly kind: 'transaction';
  readonly action: TransactionAction;
  /** One per key, sorted by UTF-16 code units. */
  readonly items: readonly TransactionItem[];
  readonly expect: null;
}

export function transactionOf(action: TransactionAction, items: readonly TransactionItem[]): Transaction {
  return { kind: 'transaction', action, items: items.toSorted((a, b) => (a.key < b.key ? -1 : 1)), expect: null };
}

/** The encoded size of an item without its key and value, at most. */
const ITEM_OVERHEAD_BYTES = 61;
/** Maximum UTF-8 bytes per UTF-16 code unit. */
const BYTES_PER_CODE_UNIT_MAX = 3;

/** Returns an upper bound on the encoded size of the items. */
export function transactionBytes({ items }: Transaction): number {
  return items.reduce(
    (sum, item) => sum + ITEM_OVERHEAD_BYTES + BYTES_PER_CODE_UNIT_MAX * item.key.length + pendingBytes(item),
    0,
  );
}

/** Idempotency records store the fingerprint, so its computation is a stored format. */
export function transactionFingerprint({ action, items }: Transaction): number {
  if (action === 'try' || action === 'validate') return hashText('try');
  let hash = hashText(action);
  for (const { key, expect, write } of items) {
    hash = hashText(key, hash);
    hash = hashText(expect === null ? '' : expect === 'absent' ? expect : formatVersion(expect), hash);
    if (write !== null) hash = hashWrite(write, hash);
  }
  return hash;
}

function hashWrite(write: ItemWrite, hash: number): number {
  if (isAddition(write)) return hashText(`increment ${write.by} ${write.min} ${write.max} ${write.ttlMs}`, hash);
  if (write.value === null) return hashText('delete', hash);
  return hashBytes(write.value, hashText(`${write.encoding} ${write.ttlMs}`, hash));
}
