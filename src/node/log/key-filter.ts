/**
 * A Bloom filter of the keys in the backing store, which saves the disk lookup of an absent key.
 *
 * A key is added when its record is flushed, before the record leaves the memtable. After a crash, the saved filter
 * lacks the keys flushed since the last checkpoint, but replay puts their records into the memtable again.
 */
import { hashText } from '../../core/util/hash.js';
import { BloomFilter } from '../../core/log/bloom-filter.js';
import { readUint32, writeUint32 } from '../../core/register/packed-numbers.js';
import type { Clock, Timer } from '../../ports/clock.js';
import type { Store, StoreBatch } from '../../ports/store.js';
import type { Journal, JournalUpdate } from './journal.js';

const FIRST_SEED = 0x66696c74;
const SECOND_SEED = 0x65722d32;
const WORD_BYTES = 4;
const SCAN_PAGE_KEYS = 512;
/** Reads are correct without a filter, so a rebuild pauses for this multiple of the time that each page took. */
const SCAN_PAUSE_FACTOR = 3;
const SCAN_PAUSE_MS_MAX = 100;
/** A Bloom filter cannot remove keys. It is rebuilt once half of its keys, and at least this many, were removed. */
const REMOVED_KEYS_MIN = 10_000;

interface KeyFilterDeps {
  /** The backing store. */
  readonly store: Store;
  readonly clock: Clock;
  /** Each delta is a list of 32-bit words: the count of removed keys, then two hashes per added key. */
  readonly journal: Journal;
}

export function addToFilter(filter: BloomFilter, key: string): void {
  filter.add(hashText(key, FIRST_SEED), hashText(key, SECOND_SEED));
}

export class KeyFilter {
  readonly #deps: KeyFilterDeps;
  /** Undefined until the filter has been loaded or built. */
  #filter: BloomFilter | undefined;
  #filterBeingBuilt: BloomFilter | undefined;
  #unsavedHashes: number[] = [];
  #removedKeyCount = 0;
  #savedRemovedKeyCount = 0;
  #timer: Timer | undefined;
  #onRebuilt: (() => void) | undefined;
  #onReadError: ((error: Error) => void) | undefined;

  /** @param saved - The contents of the journal. */
  constructor(deps: KeyFilterDeps, [snapshot, ...deltas]: readonly Uint8Array[] = []) {
    this.#deps = deps;
    if (snapshot === undefined) return;
    this.#filter = BloomFilter.decode(snapshot);
    for (const delta of deltas) {
      this.#removedKeyCount = this.#savedRemovedKeyCount = readUint32(delta, 0);
      for (let at = WORD_BYTES; at < delta.length; at += 2 * WORD_BYTES)
        this.#filter.add(readUint32(delta, at), readUint32(delta, at + WORD_BYTES));
    }
  }

  /** Whether a rebuilt filter is waiting for a checkpoint. */
  get hasUnsaved(): boolean {
    return this.#deps.journal.hasUnsaved;
  }

  /** Builds the filter in the background if none was loaded. */
  start(onRebuilt: () => void, onReadError?: (error: Error) => void): void {
    this.#onRebuilt = onRebuilt;
    this.#onReadError = onReadError;
    if (this.#filter === undefined) this.#rebuild();
  }

  stop(): void {
    this.#filterBeingBuilt = undefined;
    this.#timer?.cancel();
  }

  /** For a key that is not in the memtable, false means that the backing store has no record of it. */
  mayContain(key: string): boolean {
    return this.#filter?.mayContain(hashText(key, FIRST_SEED), hashText(key, SECOND_SEED)) ?? true;
  }

  /** Call once the batch is in the backing store, so that a rebuild that starts later finds its keys there. */
  flushed({ records }: StoreBatch): void {
    for (const { key, record } of records) {
      if (record !== null) this.#add(hashText(key, FIRST_SEED), hashText(key, SECOND_SEED));
      else if (this.mayContain(key)) this.#removedKeyCount += 1;
    }
    if (this.#removedKeyCount >= Math.max(REMOVED_KEYS_MIN, (this.#filter?.size ?? 0) / 2)) this.#rebuild();
  }

  /** Returns the filter's part of a checkpoint. Call after the checkpoint's records have been flushed. */
  takeUpdate(): JournalUpdate {
    const { journal } = this.#deps;
    const hashes = this.#unsavedHashes.splice(0);
    if (hashes.length > 0 || this.#removedKeyCount !== this.#savedRemovedKeyCount)
      journal.append(this.#encodeDelta(hashes));
    if (this.#filter !== undefined && journal.needsSnapshot) {
      journal.replace(this.#filter.encode());
      journal.append(this.#encodeDelta([]));
    }
    this.#savedRemovedKeyCount = this.#removedKeyCount;
    return journal.takeUpdate();
  }

  #encodeDelta(hashes: readonly number[]): Uint8Array {
    const delta = new Uint8Array((1 + hashes.length) * WORD_BYTES);
    writeUint32(delta, 0, this.#removedKeyCount);
    hashes.forEach((hash, index) => writeUint32(delta, (1 + index) * WORD_BYTES, hash));
    return delta;
  }

  #add(first: number, second: number): void {
    this.#filterBeingBuilt?.add(first, second);
    if (this.#filter?.add(first, second) === true) this.#unsavedHashes.push(first, second);
  }

  #rebuild(): void {
    if (this.#filterBeingBuilt !== undefined) return;
    this.#filterBeingBuilt = new BloomFilter();
    this.#scan(this.#filterBeingBuilt, '', this.#removedKeyCount);
  }

  #scan(filter: BloomFilter, from: string, removedBefore: number): void {
    const { store, clock, journal } = this.#deps;
    const beganMs = clock.monotonicMs();
    store.headers({ from, to: '', reverse: false }, { limit: SCAN_PAGE_KEYS }, (error, { entries, through }) => {
      if (filter !== this.#filterBeingBuilt) return;
      // The previous filter, if any, stays valid.
      if (error !== null) {
        this.#removedKeyCount = 0;
        this.stop();
        return this.#onReadError?.(error);
      }
      for (const { key } of entries) addToFilter(filter, key);
      if (through !== null) {
        const pauseMs = Math.min(SCAN_PAUSE_FACTOR * (clock.monotonicMs() - beganMs), SCAN_PAUSE_MS_MAX);
        this.#timer = clock.setTimer(pauseMs, () => this.#scan(filter, `${through}\0`, removedBefore));
        return;
      }
      this.#filter = filter;
      this.#filterBeingBuilt = undefined;
      this.#unsavedHashes = [];
      this.#removedKeyCount -= removedBefore;
      this.#savedRemovedKeyCount = 0;
      journal.replace(filter.encode());
      this.#onRebuilt?.();
    });
  }
}
