/**
 * CLIENT TRACKING: sends invalidations for client-side caches. Changes are deliberately not deduplicated across
 * replicas, so a stale value read from a lagging replica is invalidated when that replica catches up.
 */
import type { KeyListener } from '../../../client/watch/key-listener.js';
import type { KeyChange } from '../../../core/watch/change-history.js';
import { bytesOfKey } from '../rules/key-names.js';

/** Maximum number of tracked keys per connection. Exceeding it invalidates the client's entire cache. */
const READ_MAX = 100_000;

/** Invalidates the given keys, or all keys if `keys` is null. */
export type Invalidate = (keys: readonly Uint8Array[] | null) => void;

export class Tracking implements KeyListener {
  readonly #read = new Set<string>();

  constructor(
    private readonly tell: Invalidate,
    /** Prefixes for BCAST mode. If omitted, the keys that the connection reads are tracked. */
    private readonly prefixes?: readonly string[],
  ) {}

  /** Tracks a key. Call this before reading the key, so that a concurrent write is not missed. */
  reads(key: string): void {
    if (this.prefixes !== undefined) return;
    if (this.#read.size >= READ_MAX) this.missed();
    this.#read.add(key);
  }

  changed(changes: readonly KeyChange[]): void {
    const told = changes.flatMap(({ key }) => (this.#isCached(key) ? [bytesOfKey(key)] : []));
    if (told.length > 0) this.tell(told);
  }

  missed(): void {
    if (this.prefixes === undefined && this.#read.size === 0) return;
    this.#read.clear();
    this.tell(null);
  }

  #isCached(key: string): boolean {
    return this.prefixes?.some((prefix) => key.startsWith(prefix)) ?? this.#read.delete(key);
  }
}
