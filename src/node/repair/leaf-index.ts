/**
 * A stored index from Merkle tree leaves to keys, which avoids scanning the records. All trees share the index and
 * anti-entropy reads it once per tree and peer, so recent reads are cached.
 */
import { keyOfLeafIndexName, leafPrefix, leafIndexName } from '../../core/repair/merkle-tree.js';
import type { Timer } from '../../ports/clock.js';
import type { Store } from '../../ports/store.js';
import type { RepairContext } from './context.js';
import { forEachLimited } from '../../core/util/for-each-limited.js';

export interface LeafIndexDeps {
  readonly context: Pick<RepairContext, 'clock'> & {
    readonly replica: Pick<RepairContext['replica'], 'writeMetadata' | 'whenWritten'>;
  };
  readonly store: Pick<Store, 'metadata'>;
  /** The fraction of {@link LEAF_CACHE_BYTES_MAX} to use. Default: 1. */
  readonly memoryScale?: number | undefined;
  /** Called if the store cannot be read. That is fatal, because catch-up and repair depend on the Merkle trees. */
  readonly onFatal: (error: Error) => void;
}

/** One unit of the cache: the index entries of 256 adjacent Merkle tree leaves. */
interface LeafBlock {
  readonly names: Set<string>;
  bytes: number;
  /** Callbacks waiting for these index entries to load from disk. Undefined once they are loaded. */
  waiting: (() => void)[] | undefined;
}

const LEAF_DIGITS = leafPrefix(0).length;
const BLOCK_PREFIX_DIGITS = LEAF_DIGITS - 2;
const BLOCK_COUNT = 16 ** BLOCK_PREFIX_DIGITS;
/** Maximum concurrent index reads, which limits the delay for the disk reads of client requests. */
const READ_CONCURRENCY = 16;
const PAGE_KEYS = 10_000;
/** A disk seek to the keys of one Merkle tree leaf costs about as much as reading this many keys sequentially. */
const KEYS_PER_SEEK = 64;
/**
 * Size limit of the leaf index cache, enough for about 250,000 short keys. Entries that do not fit are read from the
 * store each time.
 */
export const LEAF_CACHE_BYTES_MAX = 32 * 1024 * 1024;
const KEY_OVERHEAD_BYTES = 100;
/** Idle time after which the cache is cleared. It must exceed the pauses of a throttled transfer. */
export const LEAF_CACHE_IDLE_MS = 20_000;
const EMPTY_BYTES = new Uint8Array(0);

export class LeafIndex {
  /**
   * Approximate number of indexed keys, used to choose between reading Merkle tree leaves singly or in blocks of 256.
   */
  size = 0;
  readonly #cachedBlocks = new Map<string, LeafBlock>();
  #bytes = 0;
  #cacheClearTimer: Timer | undefined;
  #isStopped = false;

  constructor(private readonly deps: LeafIndexDeps) {}

  stop(): void {
    this.#isStopped = true;
    this.#cacheClearTimer?.cancel();
  }

  /** Adds or removes a key's index entry, in the same commit as its record. */
  changed(key: string, isThere: boolean): void {
    const name = leafIndexName(key);
    this.size += isThere ? 1 : -1;
    this.deps.context.replica.writeMetadata({ space: 'place', name, bytes: isThere ? EMPTY_BYTES : null });
    const row = this.#cachedBlocks.size === 0 ? undefined : this.#cachedBlocks.get(blockPrefixOf(name));
    if (row !== undefined && isThere) this.#addToBlock(row, name);
  }

  /**
   * Calls `found` with batches of all stored keys in these Merkle tree leaves. Recently removed keys may be included.
   */
  keysOf(
    leaves: readonly number[],
    found: (keys: readonly string[], next: () => void) => void,
    done: () => void,
  ): void {
    const wanted = new Set(leaves.map(leafPrefix));
    const rows = new Set(Array.from(wanted, blockPrefixOf));
    const areMany = wanted.size * KEYS_PER_SEEK > (rows.size * this.size) / BLOCK_COUNT;
    const look = (prefix: string, next: () => void): void => {
      const use = (names: Iterable<string>): void =>
        found([...names].filter((name) => wanted.has(name.slice(0, LEAF_DIGITS))).map(keyOfLeafIndexName), next);
      if (areMany) this.#loadBlock(prefix, use);
      else this.#read(prefix, [], use);
    };
    if (areMany) this.#scheduleCacheClear();
    forEachLimited([...(areMany ? rows : wanted)], READ_CONCURRENCY, look, done);
  }

  #loadBlock(prefix: string, use: (names: Iterable<string>) => void): void {
    const kept = this.#cachedBlocks.get(prefix);
    if (kept?.waiting !== undefined) return void kept.waiting.push(() => use(kept.names));
    if (kept !== undefined) return use(kept.names);
    const waiting = [() => use(row.names)];
    const row: LeafBlock = { names: new Set(), bytes: 0, waiting };
    this.#cachedBlocks.set(prefix, row);
    // Wait for pending writes, so that the disk read finds every existing key. `changed` adds keys created later to the
    // cache.
    this.deps.context.replica.whenWritten(() =>
      this.#read(prefix, [], (names) => {
        for (const name of names) this.#addToBlock(row, name);
        row.waiting = undefined;
        for (const run of waiting) run();
      }),
    );
  }

  #addToBlock(row: LeafBlock, name: string): void {
    row.names.add(name);
    if (this.#cachedBlocks.get(blockPrefixOf(name)) !== row) return;
    const bytes = name.length + KEY_OVERHEAD_BYTES;
    row.bytes += bytes;
    this.#bytes += bytes;
    if (this.#bytes <= LEAF_CACHE_BYTES_MAX * (this.deps.memoryScale ?? 1)) return;
    // The cache is full. Evict the block being filled, not the oldest: anti-entropy reads all blocks in order, so an
    // LRU cache would never hit.
    this.#cachedBlocks.delete(blockPrefixOf(name));
    this.#bytes -= row.bytes;
  }

  #read(prefix: string, before: readonly string[], done: (names: readonly string[]) => void): void {
    this.deps.store.metadata('place', prefix, before.at(-1) ?? '', PAGE_KEYS, (error, metadata) => {
      if (this.#isStopped) return;
      if (error !== null) return this.deps.onFatal(error);
      const names = [...before, ...metadata.map(({ name }) => name)];
      if (metadata.length < PAGE_KEYS) done(names);
      else this.#read(prefix, names, done);
    });
  }

  #scheduleCacheClear(): void {
    this.#cacheClearTimer?.cancel();
    if (this.#isStopped) return;
    this.#cacheClearTimer = this.deps.context.clock.setTimer(LEAF_CACHE_IDLE_MS, () => {
      this.#cachedBlocks.clear();
      this.#bytes = 0;
    });
  }
}

function blockPrefixOf(name: string): string {
  return name.slice(0, BLOCK_PREFIX_DIGITS);
}
