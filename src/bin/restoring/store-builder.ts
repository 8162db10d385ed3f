/**
 * Fills a new LevelDB store with a backup's records. It needs no write-ahead log, because a failed restore is
 * discarded.
 */
import { constants } from 'node:fs';
import { copyFile, mkdir, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { openLevelStore } from '../../adapters/disk/level-store.js';
import { PRIVATE_FOLDER, syncFile, syncFolder } from '../../adapters/disk/private-files.js';
import { BloomFilter } from '../../core/log/bloom-filter.js';
import { addToFilter } from '../../node/log/key-filter.js';
import type { MetadataChange, Store, StoreBatch, StoreChange } from '../../ports/store.js';
import { LeafIndexSpool } from './leaf-index-spool.js';

/** Each write is synced, so small buckets of the leaf index are written together. */
const INDEX_BATCH_MIN = 10_000;

export class StoreBuilder {
  /** The key filter of the records so far. */
  readonly filter = new BloomFilter();
  readonly #index: LeafIndexSpool;
  #writing = Promise.resolve();

  private constructor(
    private readonly folder: string,
    private readonly store: Store,
  ) {
    this.#index = new LeafIndexSpool(`${folder}-index`);
  }

  static async open(folder: string): Promise<StoreBuilder> {
    return new StoreBuilder(folder, await openLevelStore({ folder }));
  }

  /** Resolves once the next call may follow. If the write fails, a later call rejects. */
  async add(records: readonly StoreChange[]): Promise<void> {
    if (records.length === 0) return;
    for (const { key, record } of records) if (record !== null) addToFilter(this.filter, key);
    await this.#index.add(records);
    await this.#startWrite({ records, metadata: [] });
  }

  /** Adds the leaf index, and closes the store once everything is durable. */
  async finish(): Promise<void> {
    let metadata: readonly MetadataChange[] = [];
    for await (const bucket of this.#index.sorted()) {
      metadata = metadata.concat(bucket);
      if (metadata.length < INDEX_BATCH_MIN) continue;
      await this.#startWrite({ records: [], metadata });
      metadata = [];
    }
    await this.#startWrite({ records: [], metadata });
    await this.#writing;
    await this.close();
  }

  /** Copies the finished store. Hard links would let one damaged block affect several replicas. */
  async copyTo(folder: string): Promise<void> {
    await mkdir(folder, { mode: PRIVATE_FOLDER });
    for (const name of await readdir(this.folder)) {
      await copyFile(join(this.folder, name), join(folder, name), constants.COPYFILE_EXCL);
      await syncFile(join(folder, name));
    }
    await syncFolder(folder);
  }

  close(): Promise<void> {
    return this.store.close();
  }

  async #startWrite(batch: StoreBatch): Promise<void> {
    await this.#writing;
    this.#writing = writeTo(this.store, batch);
    this.#writing.catch(() => undefined);
  }
}

export function writeTo(store: Store, batch: StoreBatch): Promise<void> {
  return promisify(store.write.bind(store))(batch);
}
