/** Creates the caches that serve repeated scans, in proportion to the record cache. */
import { KeyOrderCache } from './key-order-cache.js';
import { RowCache } from './row-cache.js';

/** The memory for the key order of scanned ranges, relative to the record cache. It is part of the JavaScript heap. */
const KEY_ORDER_SHARE = 1 / 8;
const KEY_ORDER_BYTES_MAX = 256 * 1024 * 1024;
/** Decoded rows are objects that the garbage collector must trace, so their cache stays small. */
const ROW_CACHE_SHARE = 1 / 8;
const ROW_CACHE_BYTES_MAX = 64 * 1024 * 1024;

export function scanCaches(cacheBytesMax: number): { readonly order: KeyOrderCache; readonly rows: RowCache } {
  return {
    order: new KeyOrderCache(Math.min(cacheBytesMax * KEY_ORDER_SHARE, KEY_ORDER_BYTES_MAX)),
    rows: new RowCache(Math.min(cacheBytesMax * ROW_CACHE_SHARE, ROW_CACHE_BYTES_MAX)),
  };
}
