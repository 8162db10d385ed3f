/** Verifies parts of a table that an open LevelDB database uses. Every method throws if the part is damaged. */
import { close, openSync, read, readSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type protobuf from 'protobufjs';
import { checksumAt, checksumOf } from './level-log-format.js';
import { fileName, KEY_TAG_BYTES, type ListedTable } from './level-manifest.js';
import {
  blockHandlesIn,
  contentOf,
  FOOTER_BYTES,
  footerOf,
  isIntactInSteps,
  SNAPPY,
  TRAILER_BYTES,
} from './level-table-check.js';
import { TableFilters, TableIndex, type Extent } from './level-table-index.js';

const scratch = Buffer.allocUnsafeSlow(128 * 1024);
const [readInPool, closeInPool] = [promisify(read), promisify(close)];

export interface TableLayout {
  readonly index: TableIndex;
  readonly filters: TableFilters;
  readonly filtersAt: number;
  /** Set if the index block is not compressed. LevelDB then reads it from the mapped file instead of copying it. */
  readonly mappedIndex: Extent | undefined;
}

export class OpenTable {
  readonly name: string;
  readonly smallest: Buffer;
  readonly largest: Buffer;
  readonly size: number;
  level: number;
  readonly #poolReads = new Set<Promise<unknown>>();
  #layout: TableLayout | undefined;
  #loading: Promise<void> | undefined;
  #descriptor: number | undefined;

  constructor(
    readonly number: number,
    { level, size, smallest, largest }: ListedTable,
  ) {
    this.name = fileName(number, 'ldb');
    this.level = level;
    this.size = size;
    this.smallest = Buffer.from(smallest.subarray(0, -KEY_TAG_BYTES));
    this.largest = Buffer.from(largest.subarray(0, -KEY_TAG_BYTES));
  }

  get isOpen(): boolean {
    return this.#descriptor !== undefined;
  }

  open(folder: string): void {
    this.#descriptor = openSync(join(folder, this.name), 'r');
  }

  get hasLayout(): boolean {
    return this.#layout !== undefined;
  }

  async close(): Promise<void> {
    const descriptor = this.#descriptor;
    this.#descriptor = undefined;
    await Promise.allSettled(this.#poolReads);
    if (descriptor !== undefined) await closeInPool(descriptor);
  }

  /**
   * Reads the layout and keeps it in memory. LevelDB copies the footer and a compressed index when it opens the table, so
   * `openInLevelDb` must make it do that before they are verified here.
   */
  keepLayout(openInLevelDb: () => Promise<unknown>): Promise<void> {
    const load = async (): Promise<void> => {
      await openInLevelDb();
      if (this.isOpen) this.#layout = this.#readLayout();
    };
    return (this.#loading ??= load().finally(() => (this.#loading = undefined)));
  }

  verifyIndex(): void {
    for (const block of this.#readFooter()) this.#readBlock(block);
  }

  /** Verifies the parts of the layout that LevelDB may still read from the file, except for the filters. */
  verifiedLayout(): TableLayout {
    if (this.#layout?.mappedIndex !== undefined) this.#readBlock(this.#layout.mappedIndex);
    return this.#layout ?? this.#readLayout();
  }

  /** Verifies adjacent blocks with one read. The result is valid until the next call on any table. */
  verifyBlocks(blocks: readonly Extent[]): Buffer {
    return this.#verified(blocks, this.#read(blocks[0]!.offset, bytesOf(blocks)));
  }

  async verifyBlocksInPool(blocks: readonly Extent[]): Promise<void> {
    this.#verified(blocks, await this.#readInPool(blocks[0]!.offset, Buffer.allocUnsafe(bytesOf(blocks))));
  }

  /** Verifies the Bloom filter of a data block. LevelDB reads filters from the mapped file. */
  verifyFilter({ filters, filtersAt }: TableLayout, blockOffset: number): void {
    for (const { offset, size } of filters.extentsFor(blockOffset))
      if (!this.#read(filtersAt + offset, size).equals(filters.bytes.subarray(offset, offset + size)))
        throw this.#mismatch();
  }

  /** Verifies the whole file, using `buffer` for its content. */
  async verifyFile(buffer: Buffer): Promise<void> {
    const content = await this.#readInPool(0, buffer.subarray(0, this.size));
    if (!(await isIntactInSteps(content, { isAwaited: true }))) throw this.#mismatch();
  }

  #readLayout(): TableLayout {
    const [metaindex, index] = this.#readFooter();
    const filters = extentIn(blockHandlesIn(this.#readBlock(metaindex))[0]!);
    const indexBlock = Buffer.from(this.#readBlock(index));
    return {
      index: new TableIndex(contentOf(indexBlock)),
      filters: new TableFilters(Buffer.from(contentOf(this.#readBlock(filters)))),
      filtersAt: filters.offset,
      mappedIndex: indexBlock.at(-1) === SNAPPY ? undefined : index,
    };
  }

  /** Returns the block followed by its compression byte. */
  #readBlock(block: Extent): Buffer {
    return this.verifyBlocks([block]).subarray(0, block.size + 1);
  }

  #readFooter(): [metaindex: Extent, index: Extent] {
    const footer = footerOf(this.#read(this.size - FOOTER_BYTES, FOOTER_BYTES));
    if (footer === undefined) throw this.#mismatch();
    try {
      return [extentIn(footer), extentIn(footer)];
    } catch {
      // The footer has no checksum, so its numbers may be malformed.
      throw this.#mismatch();
    }
  }

  #verified(blocks: readonly Extent[], bytes: Buffer): Buffer {
    for (const { offset, size } of blocks) {
      const start = offset - blocks[0]!.offset;
      const block = new Uint8Array(bytes.buffer, bytes.byteOffset + start, size + 1);
      if (checksumOf(block) !== checksumAt(bytes, start + size + 1)) throw this.#mismatch();
    }
    return bytes;
  }

  #read(offset: number, size: number): Buffer {
    if (offset + size > this.size) throw this.#mismatch();
    const bytes = size > scratch.length ? Buffer.allocUnsafe(size) : scratch.subarray(0, size);
    for (let at = 0; at < size;) at += this.#nonZero(readSync(this.#descriptor!, bytes, at, size - at, offset + at));
    return bytes;
  }

  #readInPool(offset: number, bytes: Buffer): Promise<Buffer> {
    const descriptor = this.#descriptor!;
    const fill = async (): Promise<Buffer> => {
      for (let at = 0; at < bytes.length;)
        at += this.#nonZero((await readInPool(descriptor, bytes, at, bytes.length - at, offset + at)).bytesRead);
      return bytes;
    };
    const reading: Promise<Buffer> = fill().finally(() => this.#poolReads.delete(reading));
    this.#poolReads.add(reading);
    return reading;
  }

  #nonZero(bytesRead: number): number {
    if (bytesRead === 0) throw new Error(`corruption: ${this.name} is truncated`);
    return bytesRead;
  }

  #mismatch(): Error {
    return new Error(`corruption: ${this.name} does not match its checksums`);
  }
}

function extentIn(handle: protobuf.Reader): Extent {
  return { offset: handle.uint32(), size: handle.uint32() };
}

function bytesOf(blocks: readonly Extent[]): number {
  const { offset, size } = blocks.at(-1)!;
  return offset + size + TRAILER_BYTES - blocks[0]!.offset;
}
