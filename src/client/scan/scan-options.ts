/** The options and results of scans, pages and counts. */
import { PAGE_ITEMS, PAGE_ITEMS_MAX, PAGE_OFFSET_MAX } from '../../core/defaults.js';
import { boundProblem, endOfPrefix, intersectRanges, type KeyRange } from '../../core/scan/key-range.js';
import type { Level } from '../../core/level.js';
import type { OptionNames } from '../../core/options/option-names.js';
import type { Receipt } from '../../core/receipt.js';
import { STALE_READ_OPTION_NAMES, type StaleReadOptions } from '../calls/options.js';
import { refuse } from '../calls/settings.js';

/** Selects a range of keys. Keys are ordered by their UTF-8 bytes. */
export interface RangeOptions {
  /** Returns only keys with this prefix. */
  readonly prefix?: string | undefined;
  /** The inclusive lower bound, regardless of `reverse`. */
  readonly from?: string | undefined;
  /** The exclusive upper bound, regardless of `reverse`. */
  readonly to?: string | undefined;
  /** Returns keys in descending order. Default: false. */
  readonly reverse?: boolean | undefined;
}

/** The options of `scan`. `timeoutMs` applies to each page, not to the whole scan. */
export interface ScanOptions extends RangeOptions, StaleReadOptions {
  /** The maximum number of items. Default: unlimited. */
  readonly limit?: number | undefined;
  /** Starts after the page that had this `nextCursor`. The range and level must be the same as for that page. */
  readonly cursor?: string | null | undefined;
}

/** The options of `page`. A null cursor selects the first page. */
export interface PageOptions extends RangeOptions, StaleReadOptions {
  /** The maximum number of items in the page, 1 to 1000. Default: 50. */
  readonly limit?: number | undefined;
  /** The `nextCursor` of the previous page. The range and level must be the same as for that page. */
  readonly cursor?: string | null | undefined;
  /**
   * The number of items to skip, 0 to 100000. Skipped keys are still fetched, so large offsets are slow. Cannot be
   * combined with `cursor`.
   */
  readonly offset?: number | undefined;
}

/** The options of `count`. `timeoutMs` applies to each page of keys, not to the whole count. */
export interface CountOptions extends Omit<RangeOptions, 'reverse'>, StaleReadOptions {
  /** Called after each page with the number of keys counted so far. */
  readonly onProgress?: ((progress: { readonly count: number }) => unknown) | undefined;
}

const RANGE_OPTION_NAMES: OptionNames<RangeOptions> = { prefix: true, from: true, to: true, reverse: true };
export const SCAN_OPTION_NAMES: OptionNames<ScanOptions> = {
  ...RANGE_OPTION_NAMES,
  ...STALE_READ_OPTION_NAMES,
  limit: true,
  cursor: true,
};
export const PAGE_OPTION_NAMES: OptionNames<PageOptions> = { ...SCAN_OPTION_NAMES, offset: true };
export const COUNT_OPTION_NAMES: OptionNames<CountOptions> = {
  ...STALE_READ_OPTION_NAMES,
  prefix: true,
  from: true,
  to: true,
  onProgress: true,
};

export interface ScanItem<T = unknown> {
  readonly key: string;
  readonly value: T;
  /** The opaque version, as returned by `get`. */
  readonly version: string;
  /** The expiry time in Unix milliseconds on the cluster's clock. Present only if the value has a TTL. */
  readonly expiresAtMs?: number | undefined;
  /** Which replicas served the read of this key, and with what consistency guarantee. */
  readonly receipt: Receipt;
}

export interface Pagination {
  /** The cursor of the next page, or undefined at the end of the range. An empty page does not mean the end. */
  readonly nextCursor: string | undefined;
  /** Whether there is a `nextCursor`. */
  readonly hasMore: boolean;
  /** The consistency level of this page and of the pages that follow its cursor. */
  readonly level: Level;
  /** The offset of the next page. Undefined on the last page, or if the call had no `offset`. */
  readonly nextOffset: number | undefined;
}

export interface Page<T = unknown> {
  readonly items: readonly ScanItem<T>[];
  readonly pagination: Pagination;
}

export interface KeysPage {
  readonly keys: readonly string[];
  readonly pagination: Pagination;
}

/** Throws INVALID_ARGUMENT unless the option is a function or undefined. */
export function checkOnProgress(onProgress: unknown): void {
  if (onProgress !== undefined && typeof onProgress !== 'function')
    refuse(`onProgress must be a function, not ${typeof onProgress}`);
}

/** Returns the intersection of the prefix and the bounds. Throws INVALID_ARGUMENT. */
export function rangeOf({ prefix = '', from = '', to = '', reverse = false }: RangeOptions): KeyRange {
  const problem = boundProblem('prefix', prefix) ?? boundProblem('from', from) ?? boundProblem('to', to);
  if (problem !== undefined) refuse(problem);
  if (typeof reverse !== 'boolean') refuse('reverse must be true or false');
  return intersectRanges({ from, to, reverse }, { from: prefix, to: endOfPrefix(prefix) });
}

/** Returns the validated `limit` of a page. Throws INVALID_ARGUMENT. */
export function parsePageLimit({ limit = PAGE_ITEMS }: PageOptions): number {
  return checkInteger('limit', limit, 1, PAGE_ITEMS_MAX, 'to get more items, follow nextCursor or use scan');
}

/** Returns the validated `limit` of a scan. Throws INVALID_ARGUMENT. */
export function parseScanLimit({ limit = Infinity }: ScanOptions): number {
  return limit === Infinity
    ? limit
    : checkInteger('limit', limit, 1, Number.MAX_SAFE_INTEGER, 'omit the limit to scan all keys');
}

/** Returns the validated `offset`, or undefined if there is none. Throws INVALID_ARGUMENT. */
export function offsetOf({ offset, cursor }: PageOptions): number | undefined {
  if (offset === undefined) return undefined;
  if (cursor !== undefined && cursor !== null) refuse('a page begins at a cursor or at an offset: give one of them');
  return checkInteger('offset', offset, 0, PAGE_OFFSET_MAX, 'to reach later items, pass a cursor instead of an offset');
}

function checkInteger(name: string, value: unknown, min: number, max: number, instead: string): number {
  if (typeof value === 'number' && Number.isSafeInteger(value) && value >= min && value <= max) return value;
  return refuse(`${name} must be a whole number from ${min} to ${max}, not ${String(value)}: ${instead}`);
}
