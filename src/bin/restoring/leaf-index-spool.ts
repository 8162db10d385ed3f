/**
 * Sorts the entries of the Merkle leaf index through scratch files. They are ordered by hash, so LevelDB would compact
 * all its tables again and again if they were written between the records, which arrive in key order.
 */
import { appendFile, readFile, rm } from 'node:fs/promises';
import { ENTRY_HEAD_BYTES } from '../../core/log/entry.js';
import { PayloadReader, PayloadWriter } from '../../core/log/payload.js';
import { leafHashOf, leafIndexName } from '../../core/repair/merkle-tree.js';
import type { MetadataChange, StoreChange } from '../../ports/store.js';

/** Number of leading hash bits that select an entry's bucket. Only one bucket at a time is sorted in memory. */
const BUCKET_BITS = 8;
const BUFFER_BYTES = 24 * 1024;
const EMPTY_BYTES = new Uint8Array(0);

interface Bucket {
  readonly file: string;
  readonly buffer: PayloadWriter;
  hasFile: boolean;
}

export class LeafIndexSpool {
  readonly #buckets: readonly Bucket[];

  /** @param bufferBytes - the size from which a bucket's entries are appended to its file */
  constructor(
    pathPrefix: string,
    private readonly bufferBytes = BUFFER_BYTES,
  ) {
    this.#buckets = Array.from({ length: 2 ** BUCKET_BITS }, (_, at) => ({
      file: `${pathPrefix}-${at}`,
      buffer: new PayloadWriter(),
      hasFile: false,
    }));
  }

  /** Calls must not overlap. */
  async add(changes: readonly StoreChange[]): Promise<void> {
    for (const { key, record } of changes) {
      const { buffer } = this.#buckets[leafHashOf(key) >>> (32 - BUCKET_BITS)]!;
      buffer.text(key);
      buffer.blob(record && EMPTY_BYTES);
    }
    for (const bucket of this.#buckets) {
      if (bufferedBytes(bucket).length < this.bufferBytes) continue;
      await appendFile(bucket.file, bufferedBytes(bucket));
      bucket.hasFile = true;
      bucket.buffer.begin();
    }
  }

  /** Yields the changes in hash order, and deletes the files. The changes of one key keep their order. */
  async *sorted(): AsyncGenerator<readonly MetadataChange[]> {
    for (const bucket of this.#buckets) {
      const spilled = bucket.hasFile ? await readFile(bucket.file) : EMPTY_BYTES;
      if (bucket.hasFile) await rm(bucket.file);
      const changes: (MetadataChange & { readonly rank: number })[] = [];
      for (const reader of [new PayloadReader(spilled), new PayloadReader(bufferedBytes(bucket))]) {
        while (reader.hasMore) {
          const key = reader.text();
          const rank = leafHashOf(key) % 2 ** (32 - BUCKET_BITS);
          changes.push({ space: 'place', name: leafIndexName(key), bytes: reader.blob() && EMPTY_BYTES, rank });
        }
      }
      yield changes.sort((a, b) => a.rank - b.rank);
    }
  }
}

function bufferedBytes({ buffer }: Bucket): Uint8Array {
  return buffer.end().subarray(ENTRY_HEAD_BYTES);
}
