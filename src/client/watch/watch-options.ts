/** The options of `watch` and the changes that it delivers. */
import type { OptionNames } from '../../core/options/option-names.js';
import type { Receipt } from '../../core/receipt.js';
import { rangeOf, type RangeOptions } from '../scan/scan-options.js';
import { keyAfter, type KeyRange } from '../../core/scan/key-range.js';
import { checkKey, refuse } from '../calls/settings.js';

export interface WatchOptions extends Omit<RangeOptions, 'reverse'> {
  /** Watches only this key. Cannot be combined with `prefix`, `from` or `to`. */
  readonly key?: string | undefined;
  /**
   * Resumes after the change that had this cursor, in any process. The range must be the same. A cursor expires after
   * three hours, because deletions are purged after four.
   */
  readonly cursor?: string | undefined;
  /** Delivers the current values first, marked `snapshot`. Cannot be combined with `cursor`. Default: false. */
  readonly snapshot?: boolean | undefined;
  /** Ends the watch. The iteration finishes without an error. */
  readonly signal?: AbortSignal | undefined;
}

export const WATCH_OPTION_NAMES: OptionNames<WatchOptions> = {
  key: true,
  prefix: true,
  from: true,
  to: true,
  cursor: true,
  snapshot: true,
  signal: true,
};

/** Returns the range that the options select. Throws INVALID_ARGUMENT. */
export function watchedRange({ key, prefix, from, to }: WatchOptions): KeyRange {
  if (key === undefined) return rangeOf({ prefix, from, to });
  if ((prefix ?? from ?? to) !== undefined)
    refuse('a watch covers one key or a range: give key, or prefix, from and to');
  checkKey(key);
  return { from: key, to: keyAfter(key), reverse: false };
}

/** A change as a watch delivers it. If `deleted` is false, `value` and `version` are defined. */
export type DeliveredChange<T = unknown> = WatchedChange<T, true> | WatchedChange<T, false>;

// As in GetResult, `Deleted` appears only as a checked type, so a plain WatchedChange<T> is assignable to both forms.
export interface WatchedChange<T = unknown, Deleted extends boolean = boolean> {
  readonly key: string;
  /** A private copy of the value, or undefined if the key was deleted or has expired. */
  readonly value: Deleted extends true ? T | undefined : T;
  /** The opaque version, as returned by `get`. Undefined if the key's tombstone has been purged. */
  readonly version: Deleted extends true ? string | undefined : string;
  readonly deleted: Deleted extends true ? true : false;
  /** The expiry time in Unix milliseconds on the cluster's clock. Undefined if there is no TTL or no value. */
  readonly expiresAtMs: number | undefined;
  /**
   * True if this item comes from a scan of the range: either `snapshot` was requested, or the nodes' change logs no
   * longer reach back to the cursor. In the second case the scan includes deleted keys.
   */
  readonly snapshot: boolean;
  /** Save this after processing the change to resume later. Earlier changes may then be delivered again. */
  readonly cursor: string;
  /** The receipt of the QUORUM read that fetched the value. */
  readonly receipt: Receipt;
}
