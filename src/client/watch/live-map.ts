/** A read-only Map that a watch keeps equal to a range of keys. */
import { FulcrumError, isAccessDenied, permanentRefusal, retryableRefusal } from '../../core/errors.js';
import { checkOptions, type OptionNames } from '../../core/options/option-names.js';
import { exponentialBackoffMs } from '../../core/util/backoff.js';
import { Stopwatch } from '../../ports/stopwatch.js';
import { onAbort, pause } from '../calls/aborts.js';
import { checkTimeout, refuse, signalOf } from '../calls/settings.js';
import type { WatchedChange, WatchOptions } from './watch-options.js';
import { INTERNALS, type Watcher, type WatcherDeps, type WatcherInternals } from './watcher.js';

export interface LiveMapOptions {
  /** Closes the map, or cancels its first load. */
  readonly signal?: AbortSignal | undefined;
  /** How long the first load may make no progress, in milliseconds. Default: the client's `timeoutMs`. */
  readonly timeoutMs?: number | undefined;
  /** Called for each stored value that is invalid. The map omits its key. */
  readonly onInvalid?: ((error: FulcrumError) => void) | undefined;
}

export interface LiveMapSource<T> {
  watch(options: Pick<WatchOptions, 'snapshot' | 'signal'>): Watcher;
  /** Returns the map's key for a stored key, or undefined to ignore the key. */
  keyOf(storedKey: string): string | undefined;
  /** Throws a FulcrumError if the value is invalid. */
  valueOf(change: WatchedChange): T | Promise<T>;
}

const OPTION_NAMES: OptionNames<LiveMapOptions> = { signal: true, timeoutMs: true, onInvalid: true };
const CHECK_INTERVAL_MS = 2_000;
const BEHIND_AFTER_MS = 5_000;
const RETRY_MIN_MS = 500;
const RETRY_MAX_MS = 10_000;
const TIMEOUT_MESSAGE =
  'the live map was not loaded, because too few nodes answered in time. It streams from a majority of the nodes, ' +
  'so check the cluster and that this client reaches them, or raise timeoutMs';

/**
 * The values of a collection, kept current in memory. Created by `collection.liveMap`. It serves the last known values
 * through an outage and recovers by itself. It is empty while the user's access is revoked.
 */
export class LiveMap<T = unknown> implements ReadonlyMap<string, T>, AsyncDisposable {
  readonly #source: LiveMapSource<T>;
  readonly #options: LiveMapOptions;
  readonly #deps: WatcherDeps;
  readonly #closing = new AbortController();
  readonly #loaded = Promise.withResolvers<undefined>();
  #values = new Map<string, T>();
  /** The time since the map was last known to be current. Undefined while no watch maintains its values. */
  #sinceCurrent: Stopwatch | undefined;
  #error: Error | undefined;
  #failures = 0;
  /** When the first load times out, on the monotonic clock. Undefined once it has succeeded. */
  #deadlineMs: number | undefined;

  private constructor(source: LiveMapSource<T>, options: LiveMapOptions) {
    this.#source = source;
    this.#options = options;
    const watcher = this.#watch();
    this.#deps = watcher[INTERNALS].deps;
    this.#deadlineMs = this.#deps.dispatch.deadline(options);
    const { signal } = options;
    const { closed } = this.#deps;
    const abort = (): void =>
      this.#end(permanentRefusal('ABORTED', 'the live map was not loaded: the caller aborted', signal?.reason));
    for (const stop of [onAbort(signal, abort), onAbort(closed, () => this.#end(closed.reason))])
      onAbort(this.#closing.signal, stop);
    if (signal?.aborted === true) abort();
    void this.#run(watcher);
    void this.#enforceDeadline();
  }

  /** Internal: use `collection.liveMap`. */
  static async open<T>(source: LiveMapSource<T>, options: LiveMapOptions = {}): Promise<LiveMap<T>> {
    checkOptions('liveMap', options, OPTION_NAMES);
    const { timeoutMs, onInvalid } = options;
    if (timeoutMs !== undefined) checkTimeout('timeoutMs', timeoutMs);
    if (onInvalid !== undefined && typeof onInvalid !== 'function') refuse('onInvalid must be a function');
    const map = new LiveMap(source, { signal: signalOf(options), timeoutMs, onInvalid });
    await map.#loaded.promise;
    return map;
  }

  /** True if the map is closed or reloading, or has not been able to confirm for 5 s that it is current. */
  get isBehind(): boolean {
    return this.#closing.signal.aborted || (this.#sinceCurrent?.elapsedMs ?? Infinity) > BEHIND_AFTER_MS;
  }

  /** The last failure while the map is behind, if a request has failed. */
  get error(): Error | undefined {
    return this.isBehind ? this.#error : undefined;
  }

  get size(): number {
    return this.#values.size;
  }

  get(key: string): T | undefined {
    return this.#values.get(key);
  }

  has(key: string): boolean {
    return this.#values.has(key);
  }

  keys(): MapIterator<string> {
    return this.#values.keys();
  }

  values(): MapIterator<T> {
    return this.#values.values();
  }

  entries(): MapIterator<[string, T]> {
    return this.#values.entries();
  }

  [Symbol.iterator](): MapIterator<[string, T]> {
    return this.entries();
  }

  forEach(callback: (value: T, key: string, map: ReadonlyMap<string, T>) => void, thisArg?: unknown): void {
    for (const [key, value] of this) callback.call(thisArg, value, key, this);
  }

  /** Stops following changes. The last values stay readable. */
  async close(): Promise<void> {
    this.#closing.abort();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Closes the map, and fails the first load if it is still running. */
  #end(reason: unknown): void {
    this.#loaded.reject(reason);
    this.#closing.abort();
  }

  #watch(): Watcher {
    return this.#source.watch({ snapshot: true, signal: this.#closing.signal });
  }

  async #enforceDeadline(): Promise<void> {
    const { clock } = this.#deps;
    const { signal } = this.#closing;
    const settled = this.#loaded.promise.catch(() => undefined);
    while (this.#deadlineMs !== undefined && !signal.aborted) {
      const leftMs = this.#deadlineMs - clock.monotonicMs();
      if (leftMs > 0) await pause(clock, leftMs, signal, settled);
      else this.#end(retryableRefusal('TIMEOUT', TIMEOUT_MESSAGE, this.#error));
    }
  }

  /** Replaces each failed watch. A new snapshot needs no cursor, which may have expired. */
  async #run(first: Watcher | undefined): Promise<void> {
    const { clock, random } = this.#deps;
    const { signal } = this.#closing;
    for (let watcher = first; !signal.aborted; watcher = undefined) {
      try {
        await this.#follow(watcher ?? this.#watch());
      } catch (error) {
        if (this.#deadlineMs !== undefined) return this.#end(error);
        if (isAccessDenied(error)) this.#values.clear();
        this.#error = error as Error;
      }
      this.#sinceCurrent = undefined;
      const backoffMs = exponentialBackoffMs(this.#failures, RETRY_MIN_MS, RETRY_MAX_MS);
      this.#failures += 1;
      await pause(clock, (backoffMs * (1 + random.unit())) / 2, signal);
    }
  }

  /** Fills a new map from the watch, and serves it once it is complete. */
  async #follow(watcher: Watcher): Promise<void> {
    const values = new Map<string, T>();
    const ended = new AbortController();
    const stopListening = onAbort(this.#closing.signal, () => ended.abort());
    watcher[INTERNALS].skipUndecodable((error) => this.#reportInvalid(error));
    void this.#checkPeriodically(watcher[INTERNALS], ended.signal, () => {
      this.#values = values;
      this.#sinceCurrent = new Stopwatch(this.#deps.clock);
      this.#error = this.#deadlineMs = undefined;
      this.#failures = 0;
      this.#loaded.resolve(undefined);
    });
    try {
      for await (const change of watcher) {
        await this.#apply(change, values);
        if (change.snapshot && this.#deadlineMs !== undefined)
          this.#deadlineMs = this.#deps.dispatch.deadline(this.#options);
      }
    } finally {
      stopListening();
      ended.abort();
    }
  }

  async #apply(change: WatchedChange, values: Map<string, T>): Promise<void> {
    const key = this.#source.keyOf(change.key);
    if (key === undefined) return;
    if (change.deleted) return void values.delete(key);
    try {
      const value = await this.#source.valueOf(change);
      if (!this.#closing.signal.aborted) values.set(key, value);
    } catch (error) {
      if (!(error instanceof FulcrumError)) throw error;
      values.delete(key);
      this.#reportInvalid(error);
    }
  }

  #reportInvalid(error: FulcrumError): void {
    try {
      if (!this.#closing.signal.aborted) this.#options.onInvalid?.(error);
    } catch (thrown) {
      // As with the client's other hooks, the exception is uncaught and does not affect the map.
      this.#deps.clock.defer(() => {
        throw thrown;
      });
    }
  }

  /** Open streams do not show that the nodes reach each other, so each check after the first also reads at QUORUM. */
  async #checkPeriodically(watch: WatcherInternals, signal: AbortSignal, onCurrent: () => void): Promise<void> {
    const { clock, reads } = this.#deps;
    const confirm = (): void => watch.whenCurrent(() => signal.aborted || onCurrent());
    for (confirm(); ;) {
      await pause(clock, CHECK_INTERVAL_MS, signal);
      if (signal.aborted) return;
      try {
        if (!(await reads.read(`${watch.range.from}~probe`)).result.receipt.degraded) confirm();
      } catch (error) {
        // A permanent error concerns only this key, which the user may have no right to read.
        if (!(error instanceof FulcrumError && error.retryable)) confirm();
        else if (!isAccessDenied(this.#error)) this.#error = error;
      }
    }
  }
}
