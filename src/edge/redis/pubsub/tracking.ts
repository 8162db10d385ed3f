/**
 * CLIENT TRACKING: sends invalidations for client-side caches. Changes are deliberately not deduplicated across
 * replicas, so a stale value read from a lagging replica is invalidated when that replica catches up.
 */
import type { KeyListener } from '../../../client/watch/key-listener.js';
import type { KeyChange } from '../../../core/watch/change-history.js';
import { splitStoredKey } from '../rules/databases.js';
import { bytesOfKey, latin1OfKey } from '../rules/key-names.js';

/** Maximum number of tracked keys per connection. Exceeding it invalidates the client's entire cache. */
const TRACKED_KEYS_MAX = 100_000;

/** Invalidates the given keys, or all keys if `keys` is null. */
export type Invalidate = (keys: readonly Uint8Array[] | null) => void;

export class ClientCacheTracker implements KeyListener {
  readonly #trackedKeys = new Set<string>();
  /** In BCAST mode, the databases from which the client may have cached values. */
  readonly #readDatabases = new Set<number>();

  constructor(
    private readonly notify: Invalidate,
    private readonly connection: { readonly database: number },
    /** Prefixes for BCAST mode, as Latin-1. If omitted, the keys that the connection reads are tracked. */
    private readonly prefixes?: readonly string[],
  ) {}

  /** Tracks a key. Call this before reading the key, so that a concurrent write is not missed. */
  reads(key: string): void {
    if (this.prefixes !== undefined) return void this.#readDatabases.add(splitStoredKey(key).database);
    if (this.#trackedKeys.size >= TRACKED_KEYS_MAX) this.missed();
    this.#trackedKeys.add(key);
  }

  changed(changes: readonly KeyChange[]): void {
    const told = changes.flatMap(({ key }) => (this.#isCached(key) ? [bytesOfKey(splitStoredKey(key).key)] : []));
    if (told.length > 0) this.notify(told);
  }

  missed(): void {
    if (this.prefixes === undefined && this.#trackedKeys.size === 0) return;
    this.#trackedKeys.clear();
    this.notify(null);
  }

  #isCached(stored: string): boolean {
    if (this.prefixes === undefined) return this.#trackedKeys.delete(stored);
    const { database, key } = splitStoredKey(stored);
    if (database !== this.connection.database && !this.#readDatabases.has(database)) return false;
    const name = latin1OfKey(key);
    return this.prefixes.some((prefix) => name.startsWith(prefix));
  }
}
