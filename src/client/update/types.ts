/** The public types of `update` and `expire`. */
import type { Receipt } from '../../core/receipt.js';
import type { GetResult } from '../results.js';

/**
 * Computes the next value from the current one, which is undefined if the key has no value. Return undefined to leave
 * the key unchanged. The function may run more than once, so it must not have side effects.
 */
export type Change<T> = (value: T | undefined, read: GetResult<T>) => T | undefined | Promise<T | undefined>;

export interface ExpireResult {
  readonly key: string;
  /** False if the key had no value, so nothing was written. */
  readonly found: boolean;
  /** The key's version right after this call. A change of the expiry creates a new version. */
  readonly version: string | undefined;
  readonly receipt: Receipt;
}

export interface UpdateResult<T = unknown> {
  readonly key: string;
  /** False if the update callback returned undefined, so nothing was written. */
  readonly changed: boolean;
  /**
   * The key's value right after this update. Undefined if an earlier call with the same `opId` applied the update and
   * its value is no longer available.
   */
  readonly value: T | undefined;
  /** The opaque version of `value`. A compare-and-set that expects it succeeds only until `value` is replaced. */
  readonly version: string | undefined;
  /** How many times the update callback ran, including retries after conflicts. */
  readonly attempts: number;
  /**
   * The replicas and consistency guarantee of the write, or of the read if nothing was written. Batched updates share
   * it.
   */
  readonly receipt: Receipt;
}
