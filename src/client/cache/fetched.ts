/** What the cluster has answered to a cache. */
import type { Receipt } from '../../core/receipt.js';
import type { ValueReply } from '../../core/request.js';
import type { GetResult } from '../results.js';
import type { Lookup } from './cache-counters.js';
import type { CachedValue } from './cached-values.js';

export interface Fetched {
  readonly value: CachedValue;
  readonly receipt: Receipt;
  readonly lookup: Extract<Lookup, 'misses' | 'revalidated' | 'stale'>;
}

/** `known`: what the question had said that the cache has. */
export function fetchedBy(
  { version, expiresAtMs, receipt }: GetResult,
  { value, encoding, unchanged }: ValueReply,
  known: CachedValue | undefined,
  sentMs: number,
): Fetched {
  if (unchanged !== undefined && known !== undefined) {
    return {
      value: { ...known, atMs: sentMs, expiresAtMs: expiresAtMs ?? known.expiresAtMs },
      receipt,
      lookup: 'revalidated',
    };
  }
  // A copy: the bytes are part of a frame, which would be kept with them.
  const own = value === null ? null : Uint8Array.from(value);
  const held = { value: own, encoding, version, atMs: sentMs, expiresAtMs };
  return { value: held, receipt, lookup: known === undefined ? 'misses' : 'stale' };
}
