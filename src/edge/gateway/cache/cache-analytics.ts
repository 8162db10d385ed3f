/**
 * Edge cache statistics in bounded memory: hit ratio, bytes saved, latency, hot keys, and how often values of each age
 * had changed when revalidated. The last figure helps operators choose `max-age`.
 */
import { LatencyDigest } from '../../../client/resilience/latency-digest.js';
import { SlidingWindow } from '../../../core/util/sliding-window.js';
import { isHit, OUTCOMES, type LookupOutcome } from './cache-lookup.js';
import { HotKeys, type HotKey } from './hot-keys.js';

export interface CacheLookup {
  readonly key: string;
  readonly outcome: LookupOutcome;
  /** Age of the cached entry before the lookup. Undefined if the key was not cached. */
  readonly heldAgeMs: number | undefined;
  /** Length of the response body, or 0. */
  readonly bytes: number;
  readonly tookMs: number;
}

export type OutcomeCounts = Readonly<Record<LookupOutcome, number>>;

/** Revalidation counts for cached values in one age range. */
export interface AgeBand {
  /** Upper bound of the age range, or null for no bound. */
  readonly upToMs: number | null;
  readonly asked: number;
  /** Revalidations that found a changed value. */
  readonly changed: number;
}

export interface CacheReport {
  readonly lookups: OutcomeCounts;
  /** Share of lookups served without waiting for the cluster. 0 if there were no lookups. */
  readonly hitRatio: number;
  /** Hit ratio weighted by body size. */
  readonly byteHitRatio: number;
  readonly bytes: number;
  /** Bytes of values that the cluster did not have to send. */
  readonly bytesSaved: number;
  /** Latency of cache hits (`given`) and of other lookups (`asked`) over the last five minutes, if there were any. */
  readonly latency: { readonly given: Quantiles | undefined; readonly asked: Quantiles | undefined };
  readonly ages: readonly AgeBand[];
  /** The 20 most read key prefixes. A prefix ends at the first slash. */
  readonly prefixes: readonly HotKey[];
  readonly keys: readonly HotKey[];
  /** Lookup counts for the last five minutes, in intervals of {@link SLICE_MS}, oldest first. */
  readonly timeline: readonly OutcomeCounts[];
}

export interface Quantiles {
  readonly p50Ms: number;
  readonly p99Ms: number;
}

export const SLICE_MS = 5_000;
const SLICES = 60;
const WINDOW = { windowMs: SLICE_MS * SLICES, slices: SLICES };
const AGE_BAND_BOUNDS_MS = [100, 300, 1_000, 3_000, 10_000, 30_000, 100_000, 300_000] as const;
const TRACKED_KEYS_MAX = 256;
const KEYS_REPORTED = 20;

export class CacheAnalytics {
  readonly #counts = zeroCounts();
  readonly #countsByTimeSlice = Array.from({ length: SLICES }, zeroCounts);
  readonly #window = new SlidingWindow(WINDOW.windowMs, SLICES, (index) => {
    this.#countsByTimeSlice[index] = zeroCounts();
  });
  readonly #hitLatency = new LatencyDigest(WINDOW);
  readonly #missLatency = new LatencyDigest(WINDOW);
  readonly #ageBands = [...AGE_BAND_BOUNDS_MS, null].map((upToMs) => ({ upToMs, asked: 0, changed: 0 }));
  readonly #hotKeys = new HotKeys(TRACKED_KEYS_MAX);
  readonly #hotPrefixes = new HotKeys(TRACKED_KEYS_MAX);
  #bytes = 0;
  #hitBytes = 0;
  #bytesSaved = 0;

  /** Records a lookup at monotonic time `nowMs`. */
  record(lookup: CacheLookup, nowMs: number): void {
    const { key, outcome, bytes, tookMs } = lookup;
    this.#counts[outcome] += 1;
    this.#countsByTimeSlice[this.#window.at(nowMs)]![outcome] += 1;
    this.#bytes += bytes;
    if (isHit(outcome)) this.#hitBytes += bytes;
    if (isHit(outcome) || outcome === 'revalidated' || outcome === 'fallback') this.#bytesSaved += bytes;
    if (outcome !== 'failed') (isHit(outcome) ? this.#hitLatency : this.#missLatency).record(tookMs, nowMs);
    this.#recordAge(lookup);
    this.#hotKeys.add(key, isHit(outcome));
    this.#hotPrefixes.add(prefixOf(key), isHit(outcome));
  }

  report(nowMs: number): CacheReport {
    const current = this.#window.at(nowMs);
    const lookups = OUTCOMES.reduce((sum, outcome) => sum + this.#counts[outcome], 0);
    return {
      lookups: { ...this.#counts },
      hitRatio: ratio(this.#counts.hit + this.#counts.refreshing, lookups),
      byteHitRatio: ratio(this.#hitBytes, this.#bytes),
      bytes: this.#bytes,
      bytesSaved: this.#bytesSaved,
      latency: { given: quantiles(this.#hitLatency, nowMs), asked: quantiles(this.#missLatency, nowMs) },
      ages: this.#ageBands.map((age) => ({ ...age })),
      prefixes: this.#hotPrefixes.top(KEYS_REPORTED),
      keys: this.#hotKeys.top(KEYS_REPORTED),
      timeline: this.#countsByTimeSlice.map((_, index) => ({
        ...this.#countsByTimeSlice[(current + 1 + index) % SLICES]!,
      })),
    };
  }

  #recordAge({ outcome, heldAgeMs }: CacheLookup): void {
    if (heldAgeMs === undefined || (outcome !== 'revalidated' && outcome !== 'changed')) return;
    const age = this.#ageBands.find(({ upToMs }) => upToMs === null || heldAgeMs <= upToMs)!;
    age.asked += 1;
    if (outcome === 'changed') age.changed += 1;
  }
}

function prefixOf(key: string): string {
  const end = key.indexOf('/');
  return end < 0 ? '(no slash)' : key.slice(0, end + 1);
}

function zeroCounts(): Record<LookupOutcome, number> {
  return { hit: 0, refreshing: 0, shared: 0, revalidated: 0, changed: 0, miss: 0, fallback: 0, bypass: 0, failed: 0 };
}

function ratio(part: number, all: number): number {
  return all === 0 ? 0 : part / all;
}

function quantiles(digest: LatencyDigest, nowMs: number): Quantiles | undefined {
  const [p50Ms, p99Ms] = [digest.quantile(0.5, nowMs), digest.quantile(0.99, nowMs)];
  return p50Ms === undefined || p99Ms === undefined ? undefined : { p50Ms, p99Ms };
}
