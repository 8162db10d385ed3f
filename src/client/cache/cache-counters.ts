/** Hit and miss statistics of the near cache. */
import type { CacheLimits, CachedValues } from './cached-values.js';

/** The possible outcomes of a cache lookup, each with its description for the statistics report. */
const OUTCOME_DESCRIPTIONS = {
  hits: 'served from the cache',
  refreshing: 'served stale, refreshed in the background',
  shared: 'joined a read of the same key that was in flight',
  revalidated: 'cached value confirmed as current, no value transferred',
  stale: 'cached value was outdated, fetched again',
  misses: 'key was not cached, fetched from the cluster',
  fallbacks: 'served stale: cluster unavailable',
  failed: 'failed with no fallback value',
};
type LookupOutcome = keyof typeof OUTCOME_DESCRIPTIONS;
const LOOKUP_OUTCOMES = Object.keys(OUTCOME_DESCRIPTIONS) as LookupOutcome[];

export interface CacheStats {
  /** Lookups served from the cache without a request. */
  readonly hits: number;
  /** Lookups that returned a stale value immediately and refreshed it in the background. */
  readonly refreshing: number;
  /** Lookups that shared another lookup's request. */
  readonly shared: number;
  /** Lookups whose cache entry exceeded `maxAgeMs` but was confirmed as current, so no value was transferred. */
  readonly revalidated: number;
  /** Lookups whose cache entry exceeded `maxAgeMs` and had been overwritten in the cluster. */
  readonly stale: number;
  /** Lookups of keys that were not cached. */
  readonly misses: number;
  /** Lookups that returned a stale value because the cluster was unavailable. */
  readonly fallbacks: number;
  /** Lookups that were aborted, or that failed with no cached value to fall back to. */
  readonly failed: number;
  /** `hits` plus `refreshing` as a fraction of all lookups; 0 before the first lookup. */
  readonly hitRatio: number;
  /** Entries dropped because the cache was full. */
  readonly evicted: number;
  readonly entries: number;
  readonly bytes: number;
}

export class CacheCounters {
  readonly #counts = Object.fromEntries(LOOKUP_OUTCOMES.map((name) => [name, 0])) as Record<LookupOutcome, number>;

  count(lookup: LookupOutcome): void {
    this.#counts[lookup] += 1;
  }

  stats(values: CachedValues): CacheStats {
    const all = this.#totalLookups;
    const hitRatio = all === 0 ? 0 : (this.#counts.hits + this.#counts.refreshing) / all;
    return { ...this.#counts, hitRatio, evicted: values.evicted, entries: values.size, bytes: values.bytes };
  }

  report(values: CachedValues, { maxEntries, maxBytes }: CacheLimits): string {
    const { hitRatio, evicted, entries, bytes } = this.stats(values);
    const lines = LOOKUP_OUTCOMES.map((name) => {
      const count = this.#counts[name];
      return `  ${name.padEnd(12)}${String(count).padStart(9)}  ${OUTCOME_DESCRIPTIONS[name]}`;
    });
    return [
      `near cache: ${(hitRatio * 100).toFixed(1)} % of ${this.#totalLookups} lookups were hits`,
      ...lines,
      `  ${entries} of ${maxEntries} entries, ${formatKib(bytes)} of ${formatKib(maxBytes)} KiB, ${evicted} evicted`,
    ].join('\n');
  }

  get #totalLookups(): number {
    return LOOKUP_OUTCOMES.reduce((sum, name) => sum + this.#counts[name], 0);
  }
}

function formatKib(bytes: number): string {
  return (bytes / 1_024).toFixed(0);
}
