/** Parses LevelDB's log files. LevelDB's db/log_format.h and db/write_batch.cc define the format. */
import { crc32c } from 'node:zlib';
import protobuf from 'protobufjs';

// Node.js has this function, but @types/node does not declare it.
declare module 'node:zlib' {
  function crc32c(data: NodeJS.ArrayBufferView, value?: number): number;
}

/** A LevelDB log consists of fixed-size blocks. Records are split into fragments that never cross a block boundary. */
export const LOG_BLOCK_BYTES = 32 * 1024;
/** Fragment header: checksum (4 bytes), length (2) and type (1). */
const FRAGMENT_HEADER_BYTES = 7;
const LENGTH_OFFSET = 4;
const FRAGMENT_TYPE_OFFSET = 6;
const FULL_FRAGMENT = 1;
const FIRST_FRAGMENT = 2;
const LAST_FRAGMENT = 4;

/** LevelDB rotates each CRC and adds this constant, because a CRC over data that contains CRCs is weak. */
const MASK_DELTA = 0xa282ead8;

/**
 * A log record is a write batch. Its header holds the first sequence number (8 bytes) and the number of changes (4).
 */
const CHANGE_COUNT_OFFSET = 8;
const BATCH_HEAD_BYTES = 12;
const PUT = 1;

/** Returns the range of sequence numbers in a log, or undefined if it has no intact write. */
export function logSequenceRange(log: Uint8Array): { readonly first: number; readonly last: number } | undefined {
  let first: number | undefined;
  let last = 0;
  for (const record of recordsOf(log)) {
    const sequences = recordSequenceRange(record);
    first ??= sequences.first;
    last = sequences.last;
  }
  return first === undefined ? undefined : { first, last };
}

/** Returns the sequence numbers of a log record's first and last change. */
export function recordSequenceRange(record: Buffer): { readonly first: number; readonly last: number } {
  const first = Number(record.readBigUint64LE());
  return { first, last: first + record.readUint32LE(CHANGE_COUNT_OFFSET) - 1 };
}

/** Yields the changes of a log record. A deletion has no value. */
export function* changesIn(record: Buffer): Generator<{ readonly key: Buffer; readonly value: Buffer | undefined }> {
  for (const batch = protobuf.Reader.create(record.subarray(BATCH_HEAD_BYTES)); batch.pos < batch.len;) {
    const isPut = batch.uint32() === PUT;
    yield { key: batch.bytes() as Buffer, value: isPut ? (batch.bytes() as Buffer) : undefined };
  }
}

/** Returns the offset of corruption that is followed by another write, or undefined. A torn tail is ignored. */
export function findMidLogCorruption(log: Uint8Array): number | undefined {
  let wrongAt: number | undefined;
  for (let block = 0; block < log.length; block += LOG_BLOCK_BYTES) {
    const end = Math.min(block + LOG_BLOCK_BYTES, log.length);
    for (let at = block; end - at >= FRAGMENT_HEADER_BYTES;) {
      const kind = fragmentTypeAt(log, at, end);
      if (kind === undefined) {
        // The length field may be corrupt, so search for the next fragment byte by byte.
        wrongAt ??= at;
        at += 1;
        continue;
      }
      if (wrongAt !== undefined && (kind === FULL_FRAGMENT || kind === FIRST_FRAGMENT)) return wrongAt;
      at += FRAGMENT_HEADER_BYTES + lengthAt(log, at);
    }
  }
  return undefined;
}

/** Yields the records of a LevelDB log or manifest (same format), stopping at the first damaged one. */
export function* recordsOf(log: Uint8Array): Generator<Buffer> {
  for (const record of recordsAndDamageOffsets(log)) {
    if (typeof record === 'number') return;
    yield record;
  }
}

/**
 * Yields every intact record, and between them the offset of each damaged or incomplete fragment. `from` is the end of a
 * record.
 */
export function* recordsAndDamageOffsets(log: Uint8Array, from = 0): Generator<Buffer | number> {
  let fragments: Uint8Array[] | undefined;
  for (let block = 0; block < log.length; block += LOG_BLOCK_BYTES) {
    const end = Math.min(block + LOG_BLOCK_BYTES, log.length);
    // After damage, this follows the length field and does not search, because a stored value could imitate a fragment.
    for (
      let at = Math.max(block, from);
      at < end && block + LOG_BLOCK_BYTES - at >= FRAGMENT_HEADER_BYTES;
      at += FRAGMENT_HEADER_BYTES + lengthAt(log, at)
    ) {
      const kind = end - at < FRAGMENT_HEADER_BYTES ? undefined : fragmentTypeAt(log, at, end);
      if (kind === FULL_FRAGMENT || kind === FIRST_FRAGMENT) fragments = [];
      if (kind === undefined) yield at;
      else fragments?.push(log.subarray(at + FRAGMENT_HEADER_BYTES, at + FRAGMENT_HEADER_BYTES + lengthAt(log, at)));
      const isLast = kind === FULL_FRAGMENT || kind === LAST_FRAGMENT;
      if (isLast && fragments !== undefined) yield Buffer.concat(fragments);
      if (isLast || kind === undefined) fragments = undefined;
    }
  }
  if (fragments !== undefined) yield log.length;
}

/** Returns the type of the fragment at `at`, or undefined if no intact fragment starts there. */
function fragmentTypeAt(log: Uint8Array, at: number, end: number): number | undefined {
  const kind = log[at + FRAGMENT_TYPE_OFFSET]!;
  const length = lengthAt(log, at);
  if (kind < FULL_FRAGMENT || kind > LAST_FRAGMENT || at + FRAGMENT_HEADER_BYTES + length > end) return undefined;
  return checksumOf(log.subarray(at + FRAGMENT_TYPE_OFFSET, at + FRAGMENT_HEADER_BYTES + length)) ===
    checksumAt(log, at)
    ? kind
    : undefined;
}

function lengthAt(log: Uint8Array, at: number): number {
  return log[at + LENGTH_OFFSET]! | (log[at + LENGTH_OFFSET + 1]! << 8);
}

/** Reads the stored checksum at an offset. */
export function checksumAt(file: Uint8Array, at: number): number {
  return (file[at]! | (file[at + 1]! << 8) | (file[at + 2]! << 16) | (file[at + 3]! << 24)) >>> 0;
}

/** Computes LevelDB's masked CRC-32C. */
export function checksumOf(bytes: Uint8Array): number {
  return maskChecksum(crc32c(bytes));
}

export function maskChecksum(checksum: number): number {
  return (((checksum >>> 15) | (checksum << 17)) + MASK_DELTA) >>> 0;
}
