/** Cache-Control, in both directions: what a request says of how old its answer may be, and what an answer says of itself. */

/** What a request's Cache-Control asks for: RFC 9111, section 5.2.1. */
export interface CacheDirectives {
  /** Nothing is to be given without asking the cluster. */
  readonly noCache: boolean;
  /** Nothing of this answer is to be kept. */
  readonly noStore: boolean;
  /** The cluster is not to be asked. */
  readonly onlyIfCached: boolean;
  /** The most that an answer's age may be. */
  readonly maxAgeMs: number | undefined;
  /** How long the answer is to stay fresh. */
  readonly minFreshMs: number | undefined;
  /** How far beyond its freshness an answer may be; Infinity: any. */
  readonly maxStaleMs: number | undefined;
}

/** Directives that it does not know, or whose argument makes no sense, are passed over, as the RFC wants it. */
export function directivesOf(cacheControl: string | undefined, pragma?: string): CacheDirectives {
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
 * How old what is kept may be for such a request, in milliseconds, where `freshMs` is how long a value stays fresh;
 * undefined: the request leaves it to the cache.
 */
export function ageAllowedMs(directives: CacheDirectives, freshMs: number): number | undefined {
  const { noCache, maxAgeMs, minFreshMs, maxStaleMs } = directives;
  if (noCache) return 0;
  if (maxAgeMs === undefined && minFreshMs === undefined && maxStaleMs === undefined) return undefined;
  const lasting = Math.max(0, freshMs + (maxStaleMs ?? 0) - (minFreshMs ?? 0));
  return Math.min(lasting, maxAgeMs === undefined ? Infinity : maxAgeMs + (maxStaleMs ?? 0));
}

function millisecondsOf(seconds: string | undefined): number | undefined {
  return seconds !== undefined && /^\d{1,10}$/.test(seconds) ? Number(seconds) * 1_000 : undefined;
}

/** How long values stay fresh at the edge. */
export interface FreshnessOptions {
  /** How long a value is given without asking, in milliseconds. */
  readonly freshMs: number;
  /** How much longer it is given while it is asked for again behind the answer. */
  readonly refreshMs: number;
  /** How old it may be where the cluster cannot answer. */
  readonly fallbackMs: number;
}

export interface Freshness extends FreshnessOptions {
  /** The header that says so, in whole seconds; who may keep the answer goes before it. */
  readonly cacheControl: string;
}

/** What the caches behind the gateway are told (RFC 9111 and RFC 5861). */
export function freshnessOf({ freshMs, refreshMs, fallbackMs }: FreshnessOptions): Freshness {
  const parts = [`max-age=${seconds(freshMs)}`];
  if (refreshMs >= 1_000) parts.push(`stale-while-revalidate=${seconds(refreshMs)}`);
  const beyondMs = fallbackMs - freshMs;
  if (beyondMs >= 1_000) parts.push(`stale-if-error=${seconds(beyondMs)}`);
  return { freshMs, refreshMs, fallbackMs, cacheControl: parts.join(', ') };
}

/**
 * Returns the Cache-Control of a value that expires in `ttlMs`, with every window cut off at the expiry. The response's
 * age is not added, so the header is also safe for caches that ignore Age.
 */
export function cacheControlWithin(freshness: Freshness, ttlMs: number): string {
  if (ttlMs === Infinity) return freshness.cacheControl;
  const freshMs = Math.min(freshness.freshMs, ttlMs);
  const refreshMs = Math.min(freshness.refreshMs, ttlMs - freshMs);
  const fallbackMs = Math.min(freshness.fallbackMs, ttlMs);
  const { cacheControl } = freshnessOf({ freshMs, refreshMs, fallbackMs });
  // must-revalidate forbids every stale response (RFC 9111, 5.2.2.2), so it would cancel the stale windows.
  const hasStaleWindow = seconds(Math.max(refreshMs, fallbackMs - freshMs)) > 0;
  return hasStaleWindow ? cacheControl : `${cacheControl}, must-revalidate`;
}

function seconds(milliseconds: number): number {
  return Math.floor(milliseconds / 1_000);
}
