/** The near cache: a bounded in-process cache whose entries are revalidated by version. */
import { FulcrumError, type ErrorCode } from '../../core/errors.js';
import type { Level } from '../../core/level.js';
import { checkOptions, type OptionNames } from '../../core/options/option-names.js';
import type { Policy } from '../../core/policy.js';
import type { Receipt } from '../../core/receipt.js';
import { KEEP_EXPIRY, type Mutation } from '../../core/register/operation.js';
import type { MutateReply, ValueReply } from '../../core/requests/request.js';
import type { Clock } from '../../ports/clock.js';
import type { ValueCodec } from '../../ports/value-codec.js';
import type { Waiter } from '../call.js';
import { unlessAborted } from '../calls/aborts.js';
import type { Dispatch } from '../calls/dispatch.js';
import { CALL_OPTION_NAMES, type CallOptions } from '../calls/options.js';
import { checkKey, signalOf, checkAge, type CacheSettings } from '../calls/settings.js';
import type { ClusterClock } from '../cluster-clock.js';
import { RecentWrites } from '../nodes/recent-writes.js';
import { cacheHitReceipt, type GetResult, type MutateResult, type OrPlain } from '../results.js';
import { CacheCounters, type CacheStats } from './cache-counters.js';
import { CachedValues, isFresh, type CachedValue } from './cached-values.js';
import * as failures from '../failures.js';

/**
 * The origin of a near cache result.
 * - `cache`: a fresh cached value; no request was sent.
 * - `refreshing`: a stale cached value, which is being refreshed in the background.
 * - `revalidated`: a cached value that the cluster confirmed at the requested level.
 * - `cluster`: a value that this call fetched.
 * - `shared`: the reply to a read that another call had already sent.
 * - `fallback`: a stale cached value, returned because the cluster was unavailable.
 */
export type CacheSource = 'cache' | 'refreshing' | 'revalidated' | 'cluster' | 'shared' | 'fallback';

export interface CachedResult<T = unknown, Found extends boolean = boolean> extends GetResult<T, Found> {
  readonly source: CacheSource;
  /** Milliseconds since this client requested or wrote the value; 0 if this call sent the request. */
  readonly ageMs: number;
}

/** If `found` is true, `value` and `version` are defined. */
export type CachedReadResult<T = unknown> = CachedResult<T, true> | CachedResult<T, false>;

interface CacheEntryInfo {
  /** The cached version, or undefined if the key never had a value. */
  readonly version: string | undefined;
  /** Milliseconds since this client requested or wrote the value. */
  readonly ageMs: number;
}

export interface CachedGetOptions extends CallOptions {
  /** The maximum age of a value returned without revalidation, in milliseconds. Default: the cache's `maxAgeMs`. */
  readonly maxAgeMs?: number | undefined;
}

const CACHED_GET_OPTION_NAMES: OptionNames<CachedGetOptions> = { ...CALL_OPTION_NAMES, maxAgeMs: true };
const POST_COMMIT_READ_OPTIONS = { level: 'QUORUM', allowStale: true } as const;

interface NearCacheDeps {
  readonly clock: Clock;
  readonly codec: ValueCodec;
  readonly nodes: { readonly policy: Policy; readonly clusterClock: ClusterClock };
  readonly dispatch: Dispatch;
}

/** A read in flight, shared by concurrent lookups of the same key and level. */
interface PendingRead {
  readonly level: Level;
  readonly sentMs: number;
  /** The same moment on the cluster's clock, which a later sleep does not move. */
  readonly sentClusterMs: number;
  readonly answer: Promise<FetchResult>;
  readonly deadlineMs: number;
  /** The latest deadline of the lookups that have joined the read. */
  latestDeadlineMs: number;
  /** True if the key was written or invalidated after the read started, so the reply must not be cached. */
  isOutdated: boolean;
}

/** One call of `get` that needs a read. */
interface Lookup {
  readonly key: string;
  readonly level: Level;
  readonly maxAgeMs: number;
  readonly deadlineMs: number;
  readonly signal: AbortSignal | undefined;
}

/** After a shared read fails, a lookup retries only if its own deadline is at least this much later than the read's. */
const REREAD_MIN_MS = 30;

/** This client's in-flight writes of one key. */
interface PendingWrites {
  count: number;
  /** True if writes overlapped, so the client does not know which was applied last. */
  isMixed: boolean;
}

/** Errors that mean the cluster is unavailable. Only these allow a fallback to a stale value. */
const UNAVAILABLE_CODES: readonly ErrorCode[] = ['UNAVAILABLE', 'TIMEOUT', 'CIRCUIT_OPEN', 'OVERLOADED', 'THROTTLED'];

interface FetchResult {
  readonly value: CachedValue;
  readonly receipt: Receipt;
  readonly lookup: 'misses' | 'revalidated' | 'stale';
}

/**
 * An in-process read-through cache. Fresh values are returned without a request. Older values are revalidated by
 * version, and concurrent lookups of a key share one request, each with its own timeout and signal. A write by this client evicts the key when it starts and
 * caches the new value when it is acknowledged.
 *
 * Hits and shared reads have the guarantee `eventual`: they can miss other clients' writes of the last `maxAgeMs`. A
 * revalidated value has the receipt of the read that confirmed it. A value is never returned after its TTL has ended.
 *
 * @example
 * const client = await connect({ nearCache: { maxAgeMs: 500 } });
 * const { value, source } = await client.nearCache!.get('config/theme');
 */
export class NearCache {
  readonly #settings: CacheSettings;
  readonly #deps: NearCacheDeps;
  readonly #values: CachedValues;
  /** The in-flight reads of each key, oldest first. */
  readonly #pendingReads = new Map<string, Set<PendingRead>>();
  readonly #pendingWrites = new Map<string, PendingWrites>();
  readonly #recentlyCommittedKeys = new RecentWrites();
  readonly #counters = new CacheCounters();

  /** Internal: use the `nearCache` option of `connect`. */
  constructor(settings: CacheSettings, deps: NearCacheDeps) {
    this.#settings = settings;
    this.#deps = deps;
    this.#values = new CachedValues(settings);
  }

  /** Reads a key through the cache. Rejects like `client.get` unless `fallbackMs` allows a stale value. */
  async get<T = unknown, Known extends string = ''>(
    key: string,
    options: CachedGetOptions = {},
  ): Promise<CachedReadResult<T> | OrPlain<CachedResult<T>, Known>> {
    checkOptions('nearCache.get', options, CACHED_GET_OPTION_NAMES);
    checkKey(key);
    const signal = signalOf(options);
    const maxAgeMs = options.maxAgeMs === undefined ? this.#settings.maxAgeMs : checkAge(options.maxAgeMs);
    const level = this.#deps.dispatch.level(options);
    const nowMs = this.#deps.clock.monotonicMs();
    const known = this.#getUnexpiredEntry(key, nowMs);
    if (known !== undefined && isFresh(nowMs - known.atMs, maxAgeMs)) {
      this.#counters.count('hits');
      return this.#buildResult(key, known, 'cache', this.#hitReceipt(level, known), nowMs);
    }
    if (known !== undefined && this.#mayRefresh(nowMs - known.atMs, options)) {
      this.#counters.count('refreshing');
      if (this.#pendingReadOf(key, level) === undefined) {
        this.#startRead(key, level, known, this.#deps.dispatch.deadline({}), 'cache').answer.catch(() => undefined);
      }
      return this.#buildResult(key, known, 'refreshing', this.#hitReceipt(level, known), nowMs);
    }
    try {
      const deadlineMs = this.#deps.dispatch.deadline(options);
      const lookup = { key, level, maxAgeMs, deadlineMs, signal };
      const fetched = this.#deps.dispatch.gate.run('get', () => this.#fetchFromCluster<T>(lookup, known));
      return await unlessAborted(fetched, signal, (reason) => failures.aborted(readCallSummary(key), reason));
    } catch (error) {
      return this.#fallBack(key, level, known, error);
    }
  }

  /** Returns a fresh cached value synchronously, or undefined if there is none. */
  fresh<T = unknown, Known extends string = ''>(
    key: string,
  ): CachedReadResult<T> | OrPlain<CachedResult<T>, Known> | undefined {
    const nowMs = this.#deps.clock.monotonicMs();
    const known = this.#getUnexpiredEntry(key, nowMs);
    if (known === undefined || !isFresh(nowMs - known.atMs, this.#settings.maxAgeMs)) return undefined;
    this.#counters.count('hits');
    return this.#buildResult(key, known, 'cache', this.#hitReceipt(this.#deps.dispatch.level({}), known), nowMs);
  }

  /** Returns the version and age of a cached entry, however old. Sends no request and does not affect `stats`. */
  held(key: string): CacheEntryInfo | undefined {
    const known = this.peek(key);
    return known && { version: known.entry.version, ageMs: known.ageMs };
  }

  /** @internal Like `held`, with the entry itself and the policy that the receipt of a hit would state. */
  peek(key: string): { readonly entry: CachedValue; readonly ageMs: number; readonly policy: Policy } | undefined {
    const nowMs = this.#deps.clock.monotonicMs();
    const entry = this.#getUnexpiredEntry(key, nowMs);
    return entry && { entry, ageMs: Math.max(0, nowMs - entry.atMs), policy: this.#deps.nodes.policy };
  }

  /** Returns how many milliseconds a result's value certainly has left before it expires; Infinity if it has no TTL. */
  remainingTtlMs({ expiresAtMs }: Pick<GetResult, 'expiresAtMs'>): number {
    if (expiresAtMs === undefined) return Infinity;
    return Math.max(0, expiresAtMs - this.#latestClusterMs(this.#deps.clock.monotonicMs()));
  }

  /** Removes one key from the cache, or all keys if none is given. */
  invalidate(key?: string): void {
    if (key === undefined) this.#values.clear();
    else this.#values.delete(key);
    const flights = key === undefined ? [...this.#pendingReads.keys()] : [key];
    for (const name of flights) this.#invalidateReads(name);
  }

  /** The counters since the client was created, and the current size of the cache. */
  get stats(): CacheStats {
    return this.#counters.stats(this.#values);
  }

  /** Returns `stats` as a human-readable table. */
  report(): string {
    return this.#counters.report(this.#values, this.#settings);
  }

  /** @internal Called when this client starts a write. The write's outcome must be passed to the returned waiter. */
  watch(
    key: string,
    mutation: Mutation,
    waiter: Waiter<MutateResult>,
    hasIdempotencyKey = false,
  ): Waiter<MutateResult> {
    const startedMs = this.#deps.clock.monotonicMs();
    const ttlMs = mutation.kind === 'put' ? mutation.ttlMs : 0;
    // With an idempotency key (`opId`), the expiry time is unknown: the TTL counts from the first attempt, which
    // another process may have made long ago.
    const isExpiryKnown = ttlMs === 0 || (ttlMs !== KEEP_EXPIRY && !hasIdempotencyKey);
    const expiresAtMs = ttlMs > 0 ? this.#deps.nodes.clusterClock.estimateMs(startedMs) + ttlMs : undefined;
    const writing = this.#startWrite(key);
    return {
      resolve: (result, reply) => {
        const { superseded, replayed } = (reply as MutateReply).receipt;
        if (
          this.#finishWrite(key, writing) &&
          !superseded &&
          !replayed &&
          isExpiryKnown &&
          mutation.kind !== 'increment'
        ) {
          this.#values.set(key, {
            ...valueOfMutation(mutation),
            version: result.version,
            atMs: startedMs,
            expiresAtMs,
          });
        }
        waiter.resolve(result, reply);
      },
      reject: (error) => {
        this.#finishWrite(key, writing);
        waiter.reject(error);
      },
    };
  }

  /** @internal Called when this client starts to commit writes of these keys. Call the result when the commit ends. */
  watchCommit(keys: readonly string[]): () => void {
    const writes = keys.map((key) => ({ key, writing: this.#startWrite(key) }));
    return () => {
      for (const { key, writing } of writes) {
        this.#finishWrite(key, writing);
        this.#recentlyCommittedKeys.add(key, this.#deps.clock.monotonicMs());
      }
    };
  }

  #startWrite(key: string): PendingWrites {
    this.#values.delete(key);
    this.#invalidateReads(key);
    const writing = this.#pendingWrites.get(key) ?? { count: 0, isMixed: false };
    writing.count += 1;
    writing.isMixed ||= writing.count > 1;
    this.#pendingWrites.set(key, writing);
    return writing;
  }

  #mayRefresh(ageMs: number, options: CachedGetOptions): boolean {
    const { maxAgeMs, staleWhileRevalidateMs } = this.#settings;
    const isAllowed = options.maxAgeMs === undefined && staleWhileRevalidateMs > 0;
    return isAllowed && ageMs <= maxAgeMs + staleWhileRevalidateMs;
  }

  /** Records the end of a write. Returns true if no other write of the key by this client overlapped it. */
  #finishWrite(key: string, writing: PendingWrites): boolean {
    // A read that overlapped the write may return the overwritten value.
    this.#invalidateReads(key);
    writing.count -= 1;
    if (writing.count > 0) return false;
    this.#pendingWrites.delete(key);
    return !writing.isMixed;
  }

  #getUnexpiredEntry(key: string, nowMs: number): CachedValue | undefined {
    return this.#values.get(key, this.#latestClusterMs(nowMs));
  }

  #latestClusterMs(nowMs: number): number {
    const { clusterClock } = this.#deps.nodes;
    return clusterClock.latestMs(nowMs) + clusterClock.presumedSleepMs(nowMs);
  }

  async #fetchFromCluster<T>(lookup: Lookup, known: CachedValue | undefined): Promise<CachedResult<T>> {
    const { key, level, maxAgeMs } = lookup;
    let { fetched, isShared } = await this.#read(lookup, known, this.#findShareableRead(lookup));
    if (this.remainingTtlMs(fetched.value) === 0) {
      // The value's TTL ended while the reply was in flight, so read the key again. Share another caller's read only if
      // that read was sent after the expiry.
      const later = maxAgeMs > 0 ? this.#findReadAfterExpiry(key, level, fetched.value) : undefined;
      ({ fetched, isShared } = await this.#read(lookup, undefined, later));
    }
    const { value, receipt } = fetched;
    const nowMs = this.#deps.clock.monotonicMs();
    this.#counters.count(isShared ? 'shared' : fetched.lookup);
    if (isShared) return this.#buildResult(key, value, 'shared', this.#hitReceipt(level, value), nowMs);
    return this.#buildResult(key, value, fetched.lookup === 'revalidated' ? 'revalidated' : 'cluster', receipt, nowMs);
  }

  /**
   * Waits for the in-flight read `shared`, or starts a read with the deadline `untilMs` if there is none. In both
   * cases, the lookup times out at its own deadline.
   */
  async #read(
    lookup: Lookup,
    known: CachedValue | undefined,
    shared: PendingRead | undefined,
    untilMs = lookup.deadlineMs,
  ): Promise<{ readonly fetched: FetchResult; readonly isShared: boolean }> {
    const { key, level, deadlineMs, signal } = lookup;
    const flight = shared ?? this.#startRead(key, level, known, untilMs);
    flight.latestDeadlineMs = Math.max(flight.latestDeadlineMs, deadlineMs);
    try {
      const answer = deadlineMs < flight.deadlineMs ? this.#withDeadline(flight.answer, lookup) : flight.answer;
      return { fetched: await answer, isShared: shared !== undefined };
    } catch (error) {
      // A shared read may have failed only because another caller's deadline passed. The lookups that still have time
      // retry with one new shared read.
      const hasMoreTime = deadlineMs - Math.max(flight.deadlineMs, this.#deps.clock.monotonicMs()) >= REREAD_MIN_MS;
      if (!hasMoreTime || !isUnavailable(error) || signal?.aborted === true) throw error;
      return this.#read(lookup, known, this.#findShareableRead(lookup), flight.latestDeadlineMs);
    }
  }

  #withDeadline<T>(answer: Promise<T>, { key, deadlineMs }: Lookup): Promise<T> {
    const { clock } = this.#deps;
    return new Promise((resolve, reject) => {
      const leftMs = Math.max(0, deadlineMs - clock.monotonicMs());
      const timer = clock.setTimer(leftMs, () => reject(failures.sharedReadTimeoutError(readCallSummary(key))));
      answer.then(resolve, reject).finally(() => timer.cancel());
    });
  }

  /** Returns a read in flight that is recent enough for the lookup to share. */
  #findShareableRead({ key, level, maxAgeMs }: Lookup): PendingRead | undefined {
    const flight = this.#pendingReadOf(key, level);
    return flight !== undefined && isFresh(this.#deps.clock.monotonicMs() - flight.sentMs, maxAgeMs)
      ? flight
      : undefined;
  }

  #findReadAfterExpiry(key: string, level: Level, { expiresAtMs = Infinity }: CachedValue): PendingRead | undefined {
    const flight = this.#pendingReadOf(key, level);
    return flight !== undefined && flight.sentClusterMs >= expiresAtMs ? flight : undefined;
  }

  #startRead(
    key: string,
    level: Level,
    known: CachedValue | undefined,
    deadlineMs: number,
    traffic: 'application' | 'cache' = 'application',
  ): PendingRead {
    const { clock, dispatch, nodes } = this.#deps;
    const sentMs = clock.monotonicMs();
    // A commit is acknowledged before its keys are released. Until then, a read at ONE would cache the old value.
    const mayBeLocked = level === 'ONE' && known === undefined && this.#recentlyCommittedKeys.has(key, sentMs);
    const asked = mayBeLocked ? POST_COMMIT_READ_OPTIONS : { level, knownVersion: known?.version, allowStale: false };
    const { promise: answer, resolve, reject } = Promise.withResolvers<FetchResult>();
    const sent = { sentMs, sentClusterMs: nodes.clusterClock.latestMs(sentMs) };
    const flight: PendingRead = { level, ...sent, answer, deadlineMs, latestDeadlineMs: deadlineMs, isOutdated: false };
    this.#pendingReads.set(key, (this.#pendingReads.get(key) ?? new Set()).add(flight));
    // Register the read before sending it, because `dispatch.get` can reject synchronously.
    dispatch.get(key, asked, deadlineMs, {
      traffic,
      resolve: (result, reply) => {
        this.#finishRead(key, flight);
        const fetched = toFetchResult(result, reply as ValueReply, known, sentMs);
        if (!flight.isOutdated && !this.#pendingWrites.has(key)) this.#values.renew(key, fetched.value);
        resolve(fetched);
      },
      reject: (error) => {
        this.#finishRead(key, flight);
        reject(error);
      },
    });
    return flight;
  }

  /** Returns the newest in-flight read of the key at this level. */
  #pendingReadOf(key: string, level: Level): PendingRead | undefined {
    return [...(this.#pendingReads.get(key) ?? [])].findLast((flight) => flight.level === level);
  }

  #finishRead(key: string, flight: PendingRead): void {
    const ofKey = this.#pendingReads.get(key);
    if (ofKey?.delete(flight) === true && ofKey.size === 0) this.#pendingReads.delete(key);
  }

  /** Prevents the key's in-flight reads from being cached or shared with later lookups. */
  #invalidateReads(key: string): void {
    const ofKey = this.#pendingReads.get(key);
    if (ofKey === undefined) return;
    for (const flight of ofKey) flight.isOutdated = true;
    this.#pendingReads.delete(key);
  }

  #fallBack<T>(key: string, level: Level, known: CachedValue | undefined, error: unknown): CachedResult<T> {
    const nowMs = this.#deps.clock.monotonicMs();
    // Look the cache entry up again, because this client may have overwritten the key during the failed read.
    const left = known === undefined || !isUnavailable(error) ? undefined : this.#getUnexpiredEntry(key, nowMs);
    if (left === undefined || nowMs - left.atMs > this.#settings.fallbackMs) {
      this.#counters.count('failed');
      throw error;
    }
    this.#counters.count('fallbacks');
    return this.#buildResult(key, left, 'fallback', this.#hitReceipt(level, left), nowMs);
  }

  #buildResult<T>(
    key: string,
    held: CachedValue,
    source: CacheSource,
    receipt: Receipt,
    nowMs: number,
  ): CachedResult<T> {
    const { value, encoding, version, atMs, expiresAtMs } = held;
    return {
      key,
      found: value !== null,
      // Decode on every lookup, so that each caller gets its own copy.
      value: value === null ? undefined : (this.#deps.codec.decode(value, encoding) as T),
      version,
      unchanged: source === 'revalidated',
      expiresAtMs,
      receipt,
      source,
      ageMs: source === 'cluster' || source === 'revalidated' ? 0 : Math.max(0, nowMs - atMs),
    };
  }

  #hitReceipt(level: Level, { version }: CachedValue): Receipt {
    return cacheHitReceipt(level, this.#deps.nodes.policy, version);
  }
}

function isUnavailable(error: unknown): boolean {
  return error instanceof FulcrumError && UNAVAILABLE_CODES.includes(error.code);
}

function readCallSummary(key: string): failures.CallSummary {
  return { title: `get of ${JSON.stringify(key)}`, mutates: false, isSafeToRepeat: false, unresolved: 0 };
}

function valueOfMutation(mutation: Mutation): Pick<CachedValue, 'value' | 'encoding'> {
  if (mutation.kind !== 'put') return { value: null, encoding: 'bytes' };
  return { value: Uint8Array.from(mutation.value), encoding: mutation.encoding };
}

/** Builds a cache entry from a read's reply. `known` is the cached entry that the read was revalidating, if any. */
function toFetchResult(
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
