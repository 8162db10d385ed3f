/** Outcomes of edge cache lookups and their Cache-Status headers (RFC 9211). */
import { isFresh } from '../../../client/cache/cached-values.js';
import type { CacheSource } from '../../../client/cache/near-cache.js';

/**
 * The possible outcomes of a lookup.
 * - `hit`: served a fresh cached value.
 * - `refreshing`: served a stale value and refreshed it in the background.
 * - `shared`: joined a read that was already in flight.
 * - `revalidated`: the cluster confirmed the cached value.
 * - `changed`: revalidation returned a different value.
 * - `miss`: the key was not cached.
 * - `fallback`: served a stale value because the cluster was unavailable.
 * - `bypass`: the request specified `no-store`.
 * - `failed`: the lookup ended in an error.
 */
export const OUTCOMES = [
  'hit',
  'refreshing',
  'shared',
  'revalidated',
  'changed',
  'miss',
  'fallback',
  'bypass',
  'failed',
] as const;
export type LookupOutcome = (typeof OUTCOMES)[number];
/** Outcome of a successful lookup. */
export type ServedOutcome = Exclude<LookupOutcome, 'failed'>;

/** Whether the lookup was served without waiting for the cluster. */
export function isHit(outcome: LookupOutcome): boolean {
  return outcome === 'hit' || outcome === 'refreshing';
}

export function lookupOutcome(source: CacheSource, wasHeld: boolean): ServedOutcome {
  if (source === 'cache') return 'hit';
  if (source === 'cluster') return wasHeld ? 'changed' : 'miss';
  return source;
}

const CACHE_STATUS_BY_OUTCOME: Readonly<Record<ServedOutcome, string>> = {
  hit: 'hit',
  refreshing: 'hit; detail=stale-while-revalidate',
  shared: 'fwd=miss; collapsed',
  revalidated: 'fwd-status=304; stored',
  changed: 'fwd-status=200; stored',
  miss: 'fwd=uri-miss; stored',
  fallback: 'hit; detail=stale-if-error',
  bypass: 'fwd=request',
};

interface CacheEntryAges {
  /** Age of the returned value. */
  readonly ageMs: number;
  /** Age of the cached entry when the request arrived. Undefined if the key was not cached. */
  readonly heldAgeMs: number | undefined;
  /** Time left before the value expires; Infinity if it has no TTL. */
  readonly ttlMs: number;
}

/** Builds the Cache-Status header. `freshMs` is the cache's freshness lifetime. */
export function cacheStatus(
  outcome: ServedOutcome,
  freshMs: number,
  { ageMs, heldAgeMs, ttlMs }: CacheEntryAges,
): string {
  const isAsked = outcome === 'revalidated' || outcome === 'changed';
  // Report why the read was forwarded to the cluster: the cached entry was stale, or the request demanded revalidation
  // of a fresh one.
  const why = isAsked ? `fwd=${heldAgeMs !== undefined && isFresh(heldAgeMs, freshMs) ? 'request' : 'stale'}; ` : '';
  const ttl = outcome === 'bypass' ? '' : `; ttl=${Math.floor(Math.min(freshMs - ageMs, ttlMs) / 1_000)}`;
  return `fulcrum; ${why}${CACHE_STATUS_BY_OUTCOME[outcome]}${ttl}`;
}
