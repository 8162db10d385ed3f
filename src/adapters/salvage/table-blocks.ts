/** Reads the intact data blocks of a damaged LevelDB table. LevelDB's table/block_builder.cc defines their format. */
import { crc32c } from 'node:zlib';
import protobuf from 'protobufjs';
import snappy from 'snappyjs';
import { checksumAt, maskChecksum } from '../disk/level-log-format.js';
import { blockAt, blockHandlesIn, footerOf, SNAPPY, TRAILER_BYTES } from '../disk/level-table-check.js';
import type { ByteKey } from './byte-keys.js';

/** An internal key ends with the type of the change (1 byte) and its sequence number (7). */
const TAG_BYTES = 8;
const PUT = 1;

export interface LevelEntry {
  readonly key: ByteKey;
  readonly sequence: number;
  /** Undefined for a deletion. */
  readonly value: Buffer | undefined;
}

/** Each block ends with its compression byte. Undefined stands for one or more blocks that cannot be read. */
export function dataBlocksOf(table: Buffer): (Buffer | undefined)[] {
  const index = readIndexBlock(table);
  return index === undefined ? scanBlocks(table) : blockHandlesIn(index).map((place) => blockAt(table, place));
}

function readIndexBlock(table: Buffer): Buffer | undefined {
  try {
    const footer = footerOf(table);
    // Skip the handle of the metaindex block.
    return footer && blockAt(table, footer.skip().skip());
  } catch {
    // The footer has no checksum, so its numbers may be malformed.
    return undefined;
  }
}

/** Finds the blocks without the index: each ends where a checksum first matches. Nothing is found after a bad block. */
function scanBlocks(table: Buffer): (Buffer | undefined)[] {
  const blocks: Buffer[] = [];
  let [start, summed, checksum] = [0, 0, 0];
  for (let at = 0; at + TRAILER_BYTES <= table.length; at += 1) {
    if (table[at]! > SNAPPY) continue;
    checksum = crc32c(table.subarray(summed, at + 1), checksum);
    summed = at + 1;
    if (maskChecksum(checksum) !== checksumAt(table, summed)) continue;
    const block = table.subarray(start, summed);
    // The filter block follows the last data block. It ends with a byte that makes no sense as a restart count.
    if (entryBytesOf(block) === undefined) return blocks;
    blocks.push(block);
    [start, summed, checksum] = [at + TRAILER_BYTES, at + TRAILER_BYTES, 0];
    at = start - 1;
  }
  return [...blocks, undefined];
}

/** Returns a block without the restart offsets at its end, or undefined if it has none. */
function entryBytesOf(stored: Buffer): Buffer | undefined {
  const packed = stored.subarray(0, -1);
  const block = stored.at(-1) === SNAPPY ? snappy.uncompress(packed) : packed;
  const end = block.length < 4 ? -1 : block.length - 4 * (block.readUInt32LE(block.length - 4) + 1);
  return end < 0 ? undefined : block.subarray(0, end);
}

/** Returns the entries of an intact block in key order, and the newest version of a key first. */
export function entriesOfBlock(stored: Buffer): LevelEntry[] {
  const bytes = entryBytesOf(stored)!;
  const entries: LevelEntry[] = [];
  let internal = '';
  for (const reader = protobuf.Reader.create(bytes); reader.pos < reader.len;) {
    const [shared, keyBytes, valueBytes] = [reader.uint32(), reader.uint32(), reader.uint32()];
    internal = internal.slice(0, shared) + bytes.toString('latin1', reader.pos, reader.skip(keyBytes).pos);
    const value = bytes.subarray(reader.pos, reader.skip(valueBytes).pos);
    const tagAt = internal.length - TAG_BYTES;
    let sequence = 0;
    for (let at = internal.length - 1; at > tagAt; at -= 1) sequence = sequence * 256 + internal.charCodeAt(at);
    const isPut = internal.charCodeAt(tagAt) === PUT;
    entries.push({ key: internal.slice(0, tagAt), sequence, value: isPut ? value : undefined });
  }
  return entries;
}

export function userKeyOf(internal: Buffer): ByteKey {
  return internal.toString('latin1', 0, internal.length - TAG_BYTES);
}
