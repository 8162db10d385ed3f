/** The options and results of transactions. */
import type { OptionNames } from '../../core/options/option-names.js';
import type { Receipt } from '../../core/receipt.js';
import { RESOLVE_OPTION_NAMES, type CallOptions, type IncrementOptions } from '../calls/options.js';
import type { Resolution } from '../calls/resolve.js';
import type { ReadResult } from '../results.js';

/** Transactions always run at QUORUM, so they take no `level`. */
export type SnapshotOptions = Omit<CallOptions, 'level'>;

/** Tuples by length. A recursive type would exceed the compiler's depth limit when it compares two snapshots. */
interface Tuples<T> {
  1: [T];
  2: [T, T];
  3: [T, T, T];
  4: [T, T, T, T];
  5: [T, T, T, T, T];
  6: [T, T, T, T, T, T];
  7: [T, T, T, T, T, T, T];
  8: [T, T, T, T, T, T, T, T];
}

/** At least `Length` keys. */
export type SnapshotKeys<Length extends keyof Tuples<string>> = readonly [...Tuples<string>[Length], ...string[]];

/**
 * The tuple makes the first `Length` results defined under `noUncheckedIndexedAccess`. The array lets a program assign
 * other results to the same variable, or mock the call.
 */
export type SnapshotResults<T, Length extends keyof Tuples<T>> =
  | [...Tuples<ReadResult<T>>[Length], ...ReadResult<T>[]]
  | ReadResult<T>[];

export interface CommitOptions extends SnapshotOptions {
  /** An idempotency key. For 24 hours, any process that repeats the commit gets the first outcome. */
  readonly opId?: string | undefined;
}

export interface TransactionOptions extends SnapshotOptions {
  /**
   * An idempotency key. For 24 hours, at most one transaction with this `opId` writes, whichever process runs it. Later
   * calls resolve with the result of that one, and their receipt has `replayed: true`.
   */
  readonly opId?: string | undefined;
  /**
   * Any storable value that identifies what was asked, such as a route and its body. A call that repeats the `opId`
   * with another request fails with OP_MISMATCH. Only a hash is stored, and only with an `opId`.
   */
  readonly request?: unknown;
  /** How often the function may run before the transaction gives up with CONDITION_FAILED. Default: 25. */
  readonly attempts?: number | undefined;
  /** Receives the commit's receipt before the call resolves. An exception is rethrown as an uncaught exception. */
  readonly onReceipt?: ((receipt: Receipt) => void) | undefined;
}

/** The result of `tx.get`. Each call returns its own copy of the value. */
export type TransactionRead<T = unknown> = {
  readonly key: string;
  /** Undefined if the key has no value, or if this transaction has written it. */
  readonly version: string | undefined;
  /** The expiry time in Unix milliseconds. Undefined if there is no TTL, or if this transaction has written the key. */
  readonly expiresAtMs: number | undefined;
} & ({ readonly found: true; readonly value: T } | { readonly found: false; readonly value: undefined });

export interface AtomicPutOptions {
  /** The value's lifetime in milliseconds. Default: it does not expire. */
  readonly ttlMs?: number | undefined;
  /** Keeps the expiry of the value that the put replaces, if there is one. Cannot be combined with `ttlMs`. */
  readonly keepExpiry?: boolean | undefined;
}

export type AtomicIncrementOptions = Pick<IncrementOptions, 'min' | 'max' | 'ttlMs'>;

export interface CommitResult {
  /** Has no `version`, because each key gets its own. */
  readonly receipt: Receipt;
  /** The new value of each incremented key. Undefined if there is none, or if the commit is a replay. */
  readonly counters?: Readonly<Record<string, number>> | undefined;
}

export type TransactionResolution = Pick<Resolution, 'outcome' | 'receipt' | 'reason'>;

export const COMMIT_OPTION_NAMES: OptionNames<CommitOptions> = { ...RESOLVE_OPTION_NAMES, opId: true };
export const TRANSACTION_OPTION_NAMES: OptionNames<TransactionOptions> = {
  ...COMMIT_OPTION_NAMES,
  request: true,
  attempts: true,
  onReceipt: true,
};
export const ATOMIC_PUT_OPTION_NAMES: OptionNames<AtomicPutOptions> = { ttlMs: true, keepExpiry: true };
export const ATOMIC_INCREMENT_OPTION_NAMES: OptionNames<AtomicIncrementOptions> = { min: true, max: true, ttlMs: true };
