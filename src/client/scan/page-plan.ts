/** The input and result types for reading one scan page. */
import type { Level } from '../../core/level.js';
import type { ValueReply } from '../../core/requests/request.js';
import type { KeyRange } from '../../core/scan/key-range.js';
import type { ValueCodec } from '../../ports/value-codec.js';
import { toGetResult, type GetResult } from '../results.js';
import type { Clock } from '../../ports/clock.js';
import type { Engine } from '../calls/engine.js';
import type { PageRequestOptions } from './request-page.js';
import type { ScanItem } from './scan-options.js';

export interface PageDeps {
  readonly engine: Engine;
  readonly clock: Clock;
  readonly codec: ValueCodec;
}

/** The range, level and limits of one page. */
export interface PagePlan extends PageRequestOptions {
  readonly range: KeyRange;
  readonly level: Level;
  readonly allowStale: boolean | undefined;
  /** Whether index entries and transaction results are left out. */
  readonly omitsInternalKeys?: boolean;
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
   * The stored value of each key, if the plan asked for values. Decoding is a separate step, so that a scan can request
   * the next page first.
   */
  readonly replies: readonly ValueReply[];
  /** The last key that was processed, or undefined at the end of the range. */
  readonly position: string | undefined;
}

/**
 * Decodes a page into one list of items, which may be empty. A server's codec limits the work for one list, so an item
 * that exceeds the rest of the budget begins a further list. Throws if an item cannot be decoded by itself.
 */
export function* decodeItems({ keys, replies }: PageResult, codec: ValueCodec): Generator<ScanItem[], void> {
  let at = 0;
  do {
    const limited = codec.withSharedBudget?.();
    const items: ScanItem[] = [];
    for (; at < replies.length; at += 1) {
      const result = toGetResult(keys[at]!, replies[at]!, limited ?? codec);
      if (!(result instanceof Error)) items.push(toScanItem(result));
      else if (limited !== undefined && items.length > 0) break;
      else throw result;
    }
    yield items;
  } while (at < replies.length);
}

/** Converts a read result to a scan item. The read must have found a value. */
export function toScanItem({ key, value, version, expiresAtMs, receipt }: GetResult): ScanItem {
  if (expiresAtMs === undefined) return { key, value, version: version!, receipt };
  return { key, value, version: version!, receipt, expiresAtMs };
}
