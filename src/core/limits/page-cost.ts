/**
 * What a page of a scan costs under a rate limit: as much as a `get` of each of its keys. The keys are not known in
 * advance, so a limiter reserves the highest possible cost and refunds the difference.
 */
import { KEY_BYTES_MAX } from '../defaults.js';
import type { TokenBucket } from './token-bucket.js';

/**
 * A scan page may cost at most the tokens that the rate limiter adds in this many seconds, so that the next call does
 * not wait long.
 */
const PAGE_TOKEN_BUDGET_SECONDS = 0.25;

interface PageReservation {
  /** The number of items that the page may have. */
  readonly items: number;
  readonly tokens: number;
}

/** Shrinks a page of `wanted` items to fit the bucket. A page may always have one item. */
export function reservePage(
  wanted: number,
  { burst, ratePerSecond }: Pick<TokenBucket, 'burst' | 'ratePerSecond'>,
  perByte: number,
): PageReservation {
  const perItem = 1 + KEY_BYTES_MAX * perByte;
  const allowed = Math.max(1, Math.min(burst, ratePerSecond * PAGE_TOKEN_BUDGET_SECONDS));
  const items = Math.max(1, Math.min(wanted, Math.floor(allowed / perItem)));
  return { items, tokens: Math.min(allowed, items * perItem) };
}

/** Returns the cost of a page with the values of these keys. An empty page costs one token, like any request. */
export function pageCost(keys: readonly string[], perByte: number): number {
  return Math.max(
    1,
    keys.reduce((sum, key) => sum + 1 + key.length * perByte, 0),
  );
}

/**
 * Returns the token cost of a request with several keys: one token per key, plus `sizeTokens`. Unlike a scan page, a
 * transaction cannot be shortened to fit the limit, so keys after the first are charged only up to the burst size.
 */
export function keysCost(keys: number, sizeTokens: number, burst: number): number {
  return Math.max(1 + sizeTokens, Math.min(keys + sizeTokens, burst));
}
