/** A read-through cache of a node's records. Concurrent misses for the same key share one disk read. */
import { LOAD_BATCH_MAX } from '../../core/defaults.js';
import type { Ballot } from '../../core/register/ballot.js';
import { isDamaged } from '../../core/register/damaged-record.js';
import type { ReplicaRecord } from '../../core/register/register.js';
import { TransientMap } from '../../core/util/transient-map.js';
import type { Clock } from '../../ports/clock.js';
import type { RecordReadMode } from '../../ports/codecs.js';
import type { LoggedStore } from '../../ports/store.js';
import type { CachedRecord, RecordTable } from '../records/record-table.js';

interface RecordLoaderOptions {
  readonly store: Pick<LoggedStore, 'read' | 'isKnownAbsent'>;
  readonly clock: Clock;
  readonly cache: RecordTable;
  readonly onDamaged?: (key: string) => void;
  readonly onFatal: (error: Error) => void;
}

/**
 * Receives a key's accepted ballot, and the number of the commit that will make it durable (0 if it is already
 * durable).
 */
export type BallotCallback = (accepted: Ballot, commit: number) => void;

export class RecordLoader {
  readonly #options: RecordLoaderOptions;
  readonly #createEmptyRecord: () => ReplicaRecord;
  readonly #cache: RecordTable;
  readonly #loading = new TransientMap<string, ((entry: CachedRecord) => void)[]>();
  #toLoad: string[] = [];
  /** Number of keys with a disk read in flight. */
  #readsInFlight = 0;
  hits = 0;
  misses = 0;

  /** `empty` creates the record for a key that is not in the store. */
  constructor(options: RecordLoaderOptions, empty: () => ReplicaRecord) {
    this.#options = options;
    this.#createEmptyRecord = empty;
    this.#cache = options.cache;
  }

  /** Approximate size of the cache. */
  get bytes(): number {
    return this.#cache.bytes;
  }

  /** Passes the key's record to `use`, synchronously on a cache hit. */
  load(key: string, use: (entry: CachedRecord) => void, reading?: RecordReadMode): void {
    const entry = this.cached(key, reading);
    if (entry !== undefined) use(entry);
    else this.fetch(key, use);
  }

  /** Returns the key's record unless that takes a disk read. */
  cached(key: string, reading?: RecordReadMode): CachedRecord | undefined {
    const entry = this.#cache.get(key, reading) ?? this.#emptyIfAbsent(key);
    if (entry !== undefined) this.hits += 1;
    return entry;
  }

  /** Passes on the accepted ballot of a record that is cached or being loaded. Returns false for any other key. */
  acceptedIfLoaded(key: string, use: BallotCallback): boolean {
    const accepted = this.#cache.durablyAccepted(key);
    if (accepted !== undefined) {
      this.hits += 1;
      use(accepted, 0);
      return true;
    }
    const entry = this.cached(key, 'lent');
    if (entry !== undefined) use(entry.record.accepted, entry.commit);
    else if (this.#loading.has(key)) this.fetch(key, ({ record, commit }) => use(record.accepted, commit));
    else return false;
    return true;
  }

  /** Loads a key into the cache in the background, unless a full batch of reads is already waiting. */
  prefetch(key: string): void {
    const isKnown = this.#loading.has(key) || this.#cache.get(key, 'lent') !== undefined;
    if (!isKnown && this.#toLoad.length < LOAD_BATCH_MAX) this.fetch(key, () => undefined);
  }

  /** Reads a key that is not in memory. */
  fetch(key: string, use: (entry: CachedRecord) => void): void {
    this.misses += 1;
    const waiting = this.#loading.get(key);
    if (waiting !== undefined) {
      waiting.push(use);
      return;
    }
    this.#loading.set(key, [use]);
    if (this.#toLoad.push(key) === 1)
      this.#options.clock.defer(() => {
        this.#readBatch();
      });
  }

  /** Makes all loads of a key wait until {@link unlock}. Returns false instead if the key is cached or in use. */
  lock(key: string): boolean {
    if (this.#loading.has(key) || this.#cache.get(key, 'lent') !== undefined) return false;
    this.#loading.set(key, []);
    return true;
  }

  unlock(key: string): void {
    const waiting = this.#loading.get(key)!;
    this.#loading.delete(key);
    for (const use of waiting) this.load(key, use);
  }

  /** A change stays cached until the store has it, except for a bulk copy, which locks the key. */
  #emptyIfAbsent(key: string): CachedRecord | undefined {
    if (this.#loading.has(key) || this.#options.store.isKnownAbsent?.(key) !== true) return undefined;
    return { record: this.#createEmptyRecord(), commit: 0 };
  }

  #readBatch(): void {
    const keys = this.#toLoad.splice(0, LOAD_BATCH_MAX - this.#readsInFlight);
    if (keys.length === 0) return;
    this.#readsInFlight += keys.length;
    this.#options.store.read(keys, (error, records) => {
      this.#readsInFlight -= keys.length;
      if (error !== null) return this.#options.onFatal(error);
      keys.forEach((key, index) => {
        this.#onLoaded(key, records[index]);
      });
      if (this.#toLoad.length > 0) this.#readBatch();
    });
  }

  #onLoaded(key: string, record: ReplicaRecord | undefined): void {
    const entry: CachedRecord = { record: record ?? this.#createEmptyRecord(), commit: 0 };
    this.#cache.set(key, entry.record);
    if (isDamaged(record)) this.#options.onDamaged?.(key);
    // Look the key up for each callback, because an earlier one may have changed or evicted it. A callback that
    // requests the key again joins this same list, since a second disk read could return a stale record.
    for (const use of this.#loading.get(key) ?? []) use(this.#cache.get(key) ?? entry);
    this.#loading.delete(key);
  }
}
