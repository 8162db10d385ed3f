/**
 * The input and result types for reading one scan page, either through a coordinating node or by the client-side
 * fallback.
 */
import type { Level } from '../../core/level.js';
import type { KeyRange } from '../../core/scan/key-range.js';
import type { ValueCodec } from '../../ports/value-codec.js';
import type { GetResult } from '../results.js';
import type { ListingDeps } from './key-listing.js';
import type { PageRequestOptions } from './request-page.js';
import type { ScanItem } from './scan-options.js';

export interface PageDeps extends ListingDeps {
  readonly codec: ValueCodec;
}

/** The range, level and limits of one page. */
export interface PagePlan extends PageRequestOptions {
  readonly range: KeyRange;
  readonly level: Level;
  readonly returns: 'values' | 'keys';
  /** The maximum number of items. */
  readonly items: number;
  /** With this many items, the page needs no further request. */
  readonly enough: number;
  /** The number of items to skip before the page starts. */
  readonly skip: number;
  /** A soft deadline, after which a partial page is returned if at least one key has been processed. */
  readonly softDeadlineMs: number;
}

export interface PageResult {
  readonly count: number;
  readonly keys: readonly string[];
  /**
   * Returns the items, if the plan asked for values. Decoding is a separate step, so that a scan can request the next
   * page first.
   */
  decode(): readonly ScanItem[];
  /** The last key that was processed, or undefined at the end of the range. */
  readonly position: string | undefined;
}

/** Converts a read result to a scan item. The read must have found a value. */
export function toScanItem({ key, value, version, expiresAtMs, receipt }: GetResult): ScanItem {
  if (expiresAtMs === undefined) return { key, value, version: version!, receipt };
  return { key, value, version: version!, receipt, expiresAtMs };
}
