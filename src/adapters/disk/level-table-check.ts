/**
 * Verifies the block checksums of LevelDB's tables, at startup, after a compaction and in a scrub. The Node binding
 * never does. Record checksums are not enough: a flipped bit in a key or index hides the record, so the node would vote
 * with an older one or none (docs/protocol.md rule 2). LevelDB's table/format.cc defines the format, which uses
 * protobuf-style varints.
 */
import { join } from 'node:path';
import { setImmediate as nextIteration } from 'node:timers/promises';
import protobuf from 'protobufjs';
import snappy from 'snappyjs';
import { checksumAt, checksumOf } from './level-log-format.js';
import { fileName, type LevelManifest } from './level-manifest.js';
import { readAhead } from './read-ahead.js';

/** A table's footer holds the handles of its two index blocks and a magic number. */
export const FOOTER_BYTES = 48;
const MAGIC = Buffer.from('57fb808b247547db', 'hex');
/** Block trailer: compression type (1 byte) and checksum (4). */
export const TRAILER_BYTES = 5;
export const SNAPPY = 1;
/** The least that a running node verifies in one event loop iteration. */
const STEP_BYTES = 512 * 1024;

/** Reads every live table in `folder` and throws if one is corrupt or missing. */
export async function checkTables(
  folder: string,
  { tables }: LevelManifest,
  onProgress?: (done: number, total: number) => void,
): Promise<void> {
  const files = Array.from(tables.keys(), (number) => fileName(number, 'ldb'));
  let done = 0;
  onProgress?.(done, files.length);
  for await (const table of readAhead(files.map((file) => join(folder, file)))) {
    if (table === undefined) throw new Error(`corruption: ${files[done]} is missing`);
    if (!isIntact(table)) throw new Error(`corruption: ${files[done]} does not match its checksums`);
    done += 1;
    onProgress?.(done, files.length);
  }
}

export function isIntact(table: Buffer): boolean {
  for (const block of blocksOf(table)) if (block === undefined) return false;
  return true;
}

/**
 * Verifies a table without blocking the event loop for long. If reads wait for the result, each step lasts as long as
 * the other work before it, so that a busy event loop at most doubles their wait.
 */
export async function isIntactInSteps(table: Buffer, { isAwaited = false } = {}): Promise<boolean> {
  let [bytes, yieldAtMs] = [0, 0];
  for (const block of blocksOf(table)) {
    if (block === undefined) return false;
    if ((bytes += block.length) <= STEP_BYTES) continue;
    bytes = 0;
    const nowMs = performance.now();
    if (nowMs < yieldAtMs) continue;
    await nextIteration();
    if (isAwaited) yieldAtMs = 2 * performance.now() - nowMs;
  }
  return true;
}

/** Yields each block, or undefined for a corrupt one. */
function* blocksOf(table: Buffer): Generator<Buffer | undefined> {
  for (const index of indexBlocksOf(table)) {
    yield index;
    if (index !== undefined) for (const place of blockHandlesIn(index)) yield blockAt(table, place);
  }
}

/** Returns the metaindex block (filters) and the data index block. */
function indexBlocksOf(table: Buffer): (Buffer | undefined)[] {
  const footer = footerOf(table);
  try {
    return footer === undefined ? [undefined] : [blockAt(table, footer), blockAt(table, footer)];
  } catch {
    // The footer has no checksum, so its numbers may be malformed.
    return [undefined];
  }
}

/** Returns a reader of the footer's two block handles, or undefined if the table does not end with a footer. */
export function footerOf(table: Buffer): protobuf.Reader | undefined {
  if (table.length < FOOTER_BYTES || !table.subarray(-MAGIC.length).equals(MAGIC)) return undefined;
  return protobuf.Reader.create(table.subarray(-FOOTER_BYTES));
}

/**
 * Reads a block handle and returns the block followed by its compression byte, or undefined if the block is corrupt.
 */
export function blockAt(table: Buffer, place: protobuf.Reader): Buffer | undefined {
  const start = place.uint32();
  const end = start + place.uint32();
  if (end + TRAILER_BYTES > table.length) return undefined;
  const block = table.subarray(start, end + 1);
  return checksumOf(block) === checksumAt(table, end + 1) ? block : undefined;
}

/** Decompresses a block that is followed by its compression byte. */
export function contentOf(block: Buffer): Buffer {
  const packed = block.subarray(0, -1);
  return block.at(-1) === SNAPPY ? snappy.uncompress(packed) : packed;
}

/** Returns the block handles stored in an index block. */
export function blockHandlesIn(index: Buffer): protobuf.Reader[] {
  const block = contentOf(index);
  // A block ends with its 4-byte restart offsets and their count.
  const restarts = protobuf.Reader.create(block.subarray(-4)).fixed32();
  const entries = protobuf.Reader.create(block.subarray(0, -4 * (restarts + 1)));
  const places: protobuf.Reader[] = [];
  while (entries.pos < entries.len) {
    // Skip the length of the prefix shared with the previous key.
    const keyBytes = entries.skip().uint32();
    const valueBytes = entries.uint32();
    const start = entries.skip(keyBytes).pos;
    places.push(protobuf.Reader.create(block.subarray(start, entries.skip(valueBytes).pos)));
  }
  return places;
}
