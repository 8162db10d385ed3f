/** What became of one lookup in the edge cache, and how the answer says so (Cache-Status, RFC 9211). */
import type { CacheSource } from '../../../client/cache/near-cache.js';

/**
 * `hit`: fresh, nobody was asked. `refreshing`: too old, given at once and asked for again behind the answer. `shared`:
 * joined a question under way. `revalidated`: held, asked, unchanged. `changed`: held, asked, another value. `miss`: not
 * there. `fallback`: too old, given because the cluster could not answer. `bypass`: the request wanted nothing kept.
 * `failed`: nothing to give.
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
/** What became of a read that had something to give. */
export type GivenOutcome = Exclude<LookupOutcome, 'failed'>;

/** Whether the answer did not wait for the cluster. */
export function isGiven(outcome: LookupOutcome): boolean {
  return outcome === 'hit' || outcome === 'refreshing';
}

export function lookupOutcome(source: CacheSource, wasHeld: boolean): GivenOutcome {
  if (source === 'cache') return 'hit';
  if (source === 'cluster') return wasHeld ? 'changed' : 'miss';
  return source;
}

const STATUS_OF: Readonly<Record<GivenOutcome, string>> = {
  hit: 'hit',
  refreshing: 'hit; detail=stale-while-revalidate',
  shared: 'fwd=miss; collapsed',
  revalidated: 'fwd-status=304; stored',
  changed: 'fwd-status=200; stored',
  miss: 'fwd=uri-miss; stored',
  fallback: 'hit; detail=stale-if-error',
  bypass: 'fwd=request',
};

interface Ages {
  /** Age of the answer. */
  readonly ageMs: number;
  /** Age of what was held when the request came; undefined: nothing was. */
  readonly heldAgeMs: number | undefined;
  /** Time left before the value expires; Infinity if it has no TTL. */
  readonly ttlMs: number;
}

/** `freshMs`: how long values stay fresh. */
export function cacheStatus(outcome: GivenOutcome, freshMs: number, { ageMs, heldAgeMs, ttlMs }: Ages): string {
  const isAsked = outcome === 'revalidated' || outcome === 'changed';
  // What was still fresh was asked for because the request wanted it so.
  const why = isAsked ? `fwd=${heldAgeMs !== undefined && heldAgeMs <= freshMs ? 'request' : 'stale'}; ` : '';
  const ttl = outcome === 'bypass' ? '' : `; ttl=${Math.floor(Math.min(freshMs - ageMs, ttlMs) / 1_000)}`;
  return `fulcrum; ${why}${STATUS_OF[outcome]}${ttl}`;
}
