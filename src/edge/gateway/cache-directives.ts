/** Parses the Cache-Control header of requests and builds it for responses. */

/** A request's Cache-Control directives (RFC 9111, section 5.2.1). */
interface CacheDirectives {
  /** Revalidate with the cluster before serving a cached value. */
  readonly noCache: boolean;
  /** Do not cache the response. */
  readonly noStore: boolean;
  /** Respond from the cache only, without contacting the cluster. */
  readonly onlyIfCached: boolean;
  /** Maximum acceptable age of the response. */
  readonly maxAgeMs: number | undefined;
  /** Minimum remaining freshness of the response. */
  readonly minFreshMs: number | undefined;
  /** Maximum acceptable staleness, or Infinity for no limit. */
  readonly maxStaleMs: number | undefined;
}

const NO_DIRECTIVES = directivesOf('');

/** Parses Cache-Control, falling back to Pragma. Unknown and malformed directives are ignored. */
export function directivesOf(cacheControl: string | undefined, pragma?: string): CacheDirectives {
  if (cacheControl === undefined && pragma === undefined) return NO_DIRECTIVES;
  const given = new Map<string, string>();
  for (const one of (cacheControl ?? '').split(',')) {
    const [, name, argument] = /^\s*([\w-]+)(?:="?([^"]*)"?)?\s*$/.exec(one) ?? [];
    if (name !== undefined && !given.has(name.toLowerCase())) given.set(name.toLowerCase(), argument ?? '');
  }
  const isOldNoCache = cacheControl === undefined && /\bno-cache\b/i.test(pragma ?? '');
  return {
    noCache: given.has('no-cache') || isOldNoCache,
    noStore: given.has('no-store'),
    onlyIfCached: given.has('only-if-cached'),
    maxAgeMs: millisecondsOf(given.get('max-age')),
    minFreshMs: millisecondsOf(given.get('min-fresh')),
    maxStaleMs: given.get('max-stale') === '' ? Infinity : millisecondsOf(given.get('max-stale')),
  };
}

/**
 * Returns the maximum age of a cached value that the request accepts, given the freshness lifetime `freshMs`. Returns
 * undefined if the request sets no limit. max-stale extends the lifetime, but never the request's own max-age.
 */
export function ageAllowedMs(directives: CacheDirectives, freshMs: number): number | undefined {
  const { noCache, maxAgeMs, minFreshMs, maxStaleMs } = directives;
  if (noCache) return 0;
  if (maxAgeMs === undefined && minFreshMs === undefined && maxStaleMs === undefined) return undefined;
  const lasting = Math.max(0, freshMs + (maxStaleMs ?? 0) - (minFreshMs ?? 0));
  return Math.min(lasting, maxAgeMs ?? Infinity);
}

function millisecondsOf(seconds: string | undefined): number | undefined {
  return seconds !== undefined && /^\d{1,10}$/.test(seconds) ? Number(seconds) * 1_000 : undefined;
}

/** Lifetimes of values in the edge cache. */
export interface FreshnessOptions {
  /** How long a value is served without revalidation (max-age). */
  readonly freshMs: number;
  /** How much longer a value is served while it is refreshed in the background (stale-while-revalidate). */
  readonly refreshMs: number;
  /** Maximum total age of a value that is served while the cluster is unavailable (stale-if-error). */
  readonly fallbackMs: number;
}

export interface Freshness extends FreshnessOptions {
  /** Whether any lifetime is set. If not, no cache may serve a response without revalidation. */
  readonly allowsReuse: boolean;
  /** The matching Cache-Control directives, without `public` or `private`. */
  readonly cacheControl: string;
}

/** Adds the Cache-Control directives for downstream caches (RFC 9111 and RFC 5861) to the options. */
export function freshnessOf({ freshMs, refreshMs, fallbackMs }: FreshnessOptions): Freshness {
  const parts = [`max-age=${seconds(freshMs)}`];
  if (refreshMs >= 1_000) parts.push(`stale-while-revalidate=${seconds(refreshMs)}`);
  const beyondMs = fallbackMs - freshMs;
  if (beyondMs >= 1_000) parts.push(`stale-if-error=${seconds(beyondMs)}`);
  const allowsReuse = freshMs + refreshMs + fallbackMs > 0;
  // With max-age=0 alone, a cache may still serve a stale response (RFC 9111, 4.2.4).
  return { freshMs, refreshMs, fallbackMs, allowsReuse, cacheControl: allowsReuse ? parts.join(', ') : 'no-cache' };
}

/**
 * Returns the Cache-Control header for a value that expires in `ttlMs`, capping every cache lifetime so that the value
 * is never served after it expires. Lifetimes count from now, so this also holds for caches that ignore the Age header.
 */
export function cacheControlWithin(freshness: Freshness, ttlMs: number): string {
  if (ttlMs === Infinity) return freshness.cacheControl;
  const freshMs = Math.min(freshness.freshMs, ttlMs);
  const refreshMs = Math.min(freshness.refreshMs, ttlMs - freshMs);
  const fallbackMs = Math.min(freshness.fallbackMs, ttlMs);
  const { cacheControl } = freshnessOf({ freshMs, refreshMs, fallbackMs });
  // Add must-revalidate only if neither stale-while-revalidate nor stale-if-error is sent, because it would override
  // both (RFC 9111, 5.2.2.2).
  const hasStaleWindow = seconds(Math.max(refreshMs, fallbackMs - freshMs)) > 0;
  return hasStaleWindow ? cacheControl : `${cacheControl}, must-revalidate`;
}

function seconds(milliseconds: number): number {
  return Math.floor(milliseconds / 1_000);
}
