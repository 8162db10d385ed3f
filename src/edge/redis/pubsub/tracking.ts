/**
 * CLIENT TRACKING: sends invalidations for client-side caches. Changes are deliberately not deduplicated across
 * replicas, so a stale value read from a lagging replica is invalidated when that replica catches up.
 */
import { endOfPrefix } from '../../../core/scan/key-range.js';
import type { KeyChange } from '../../../core/watch/change-history.js';
import { RangeIndex } from '../../../core/watch/range-index.js';
import { splitStoredKey } from '../rules/databases.js';
import { bytesOfKey, latin1OfKey } from '../rules/key-names.js';

/** Maximum number of tracked keys per connection. Exceeding it invalidates the client's entire cache. */
const TRACKED_KEYS_MAX = 100_000;

/** Invalidates the given keys, or all keys if `keys` is null. */
export type Invalidate = (keys: readonly Uint8Array[] | null) => void;

/** Finds the connections of one user that may have cached a changed key. */
export class TrackingTable {
  readonly byStoredKey = new Map<string, Set<ClientCacheTracker>>();
  readonly byPrefix = new RangeIndex<ClientCacheTracker>();

  changed(changes: readonly KeyChange[]): void {
    const keysByTracker = new Map<ClientCacheTracker, Uint8Array[]>();
    for (const { key: stored } of changes) {
      const { database, key } = splitStoredKey(stored);
      const trackers = new Set(this.byPrefix.valuesAt(latin1OfKey(key)).filter((one) => one.mayHaveRead(database)));
      for (const tracker of this.byStoredKey.get(stored) ?? []) {
        trackers.add(tracker);
        tracker.forget(stored);
      }
      for (const tracker of trackers) keysByTracker.getOrInsert(tracker, []).push(bytesOfKey(key));
    }
    for (const [tracker, keys] of keysByTracker) tracker.notify(keys);
  }
}

export class ClientCacheTracker {
  readonly #trackedKeys = new Set<string>();
  /** In BCAST mode, the databases from which the client may have cached values. */
  readonly #readDatabases = new Set<number>();
  /** In BCAST mode, the functions that remove the prefixes from the table. */
  readonly #removals: readonly (() => void)[] | undefined;

  /** @param prefixes - for BCAST mode, as Latin-1. If omitted, the keys that the connection reads are tracked. */
  constructor(
    private readonly table: TrackingTable,
    readonly notify: Invalidate,
    private readonly connection: { readonly database: number },
    prefixes?: readonly string[],
  ) {
    this.#removals = prefixes?.map((from) => table.byPrefix.add({ from, to: endOfPrefix(from) }, this));
  }

  /** Tracks a key. Call this before reading the key, so that a concurrent write is not missed. */
  reads(key: string): void {
    if (this.#removals !== undefined) return void this.#readDatabases.add(splitStoredKey(key).database);
    if (this.#trackedKeys.size >= TRACKED_KEYS_MAX) this.missed();
    this.#trackedKeys.add(key);
    this.table.byStoredKey.getOrInsertComputed(key, () => new Set()).add(this);
  }

  mayHaveRead(database: number): boolean {
    return database === this.connection.database || this.#readDatabases.has(database);
  }

  forget(key: string): void {
    this.#trackedKeys.delete(key);
    const trackers = this.table.byStoredKey.get(key)!;
    trackers.delete(this);
    if (trackers.size === 0) this.table.byStoredKey.delete(key);
  }

  missed(): void {
    if (this.#removals === undefined && this.#trackedKeys.size === 0) return;
    for (const key of this.#trackedKeys) this.forget(key);
    this.notify(null);
  }

  stop(): void {
    for (const key of this.#trackedKeys) this.forget(key);
    for (const remove of this.#removals ?? []) remove();
  }
}
