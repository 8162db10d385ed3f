/** Converts the reply to a read into a near cache entry. */
import type { Receipt } from '../../core/receipt.js';
import type { ValueReply } from '../../core/requests/request.js';
import type { GetResult } from '../results.js';
import type { Lookup } from './cache-counters.js';
import type { CachedValue } from './cached-values.js';

export interface FetchResult {
  readonly value: CachedValue;
  readonly receipt: Receipt;
  readonly lookup: Extract<Lookup, 'misses' | 'revalidated' | 'stale'>;
}

/** Builds a cache entry from a read's reply. `known` is the cached entry that the read was revalidating, if any. */
export function toFetchResult(
  { version, expiresAtMs, receipt }: GetResult,
  { value, encoding, unchanged }: ValueReply,
  known: CachedValue | undefined,
  sentMs: number,
): FetchResult {
  if (unchanged !== undefined && known !== undefined) {
    return {
      value: { ...known, atMs: sentMs, expiresAtMs: expiresAtMs ?? known.expiresAtMs },
      receipt,
      lookup: 'revalidated',
    };
  }
  // Copy the bytes, or the cache would keep the whole network frame in memory.
  const own = value === null ? null : Uint8Array.from(value);
  const held = { value: own, encoding, version, atMs: sentMs, expiresAtMs };
  return { value: held, receipt, lookup: known === undefined ? 'misses' : 'stale' };
}
