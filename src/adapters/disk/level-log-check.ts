/**
 * Verifies LevelDB's own log files before the database opens. LevelDB treats any unreadable bytes as a torn write and
 * silently drops the rest of the block, which is safe only for the last, unacknowledged write. Fulcrum syncs each write
 * before the next, so corruption followed by another write means that acknowledged data is lost and the node must not
 * vote. See docs/protocol.md rules 2 and 3, and "Protocol-Aware Recovery for Consensus-Based Storage" (FAST 2018).
 */
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { crc32c } from './crc32c.js';
import { readIfExists } from './private-files.js';

/** A LevelDB log consists of fixed-size blocks. Records are split into fragments that never cross a block boundary. */
const BLOCK_BYTES = 32 * 1024;
/** Fragment header: checksum (4 bytes), length (2) and type (1). */
const HEAD_BYTES = 7;
const LENGTH_AT = 4;
const KIND_AT = 6;
const FULL = 1;
const FIRST = 2;
const LAST = 4;

/** LevelDB rotates each CRC and adds this constant, because a CRC over data that contains CRCs is weak. */
const MASK_DELTA = 0xa282ead8;

/** Reads every LevelDB log in `folder` and throws if synced data is corrupt. */
export async function checkLogs(folder: string): Promise<void> {
  for (const file of (await readdir(folder)).filter((name) => /^\d+\.log$/.test(name)).sort()) {
    const log = await readIfExists(join(folder, file));
    // The log file may be gone if another process has the database open and has just deleted the file.
    const at = log && lostAt(log);
    if (at !== undefined) throw new Error(`corruption: ${file} is damaged at byte ${at}, before intact writes`);
  }
}

/** Returns the offset of corruption that is followed by another write, or undefined. A torn tail is ignored. */
function lostAt(log: Uint8Array): number | undefined {
  let wrongAt: number | undefined;
  for (let block = 0; block < log.length; block += BLOCK_BYTES) {
    const end = Math.min(block + BLOCK_BYTES, log.length);
    for (let at = block; end - at >= HEAD_BYTES;) {
      const kind = kindAt(log, at, end);
      if (kind === undefined) {
        // The length field may be corrupt, so search for the next fragment byte by byte.
        wrongAt ??= at;
        at += 1;
        continue;
      }
      if (wrongAt !== undefined && (kind === FULL || kind === FIRST)) return wrongAt;
      at += HEAD_BYTES + lengthAt(log, at);
    }
  }
  return undefined;
}

/** Yields the records of a LevelDB log or manifest (same format), stopping at the first damaged one. */
export function* recordsOf(log: Uint8Array): Generator<Uint8Array> {
  let fragments: Uint8Array[] = [];
  for (let block = 0; block < log.length; block += BLOCK_BYTES) {
    const end = Math.min(block + BLOCK_BYTES, log.length);
    for (let at = block; end - at >= HEAD_BYTES; at += HEAD_BYTES + lengthAt(log, at)) {
      const kind = kindAt(log, at, end);
      if (kind === undefined) return;
      if (kind === FULL || kind === FIRST) fragments = [];
      fragments.push(log.subarray(at + HEAD_BYTES, at + HEAD_BYTES + lengthAt(log, at)));
      if (kind === FULL || kind === LAST) yield Buffer.concat(fragments);
    }
  }
}

/** Returns the type of the fragment at `at`, or undefined if no intact fragment starts there. */
function kindAt(log: Uint8Array, at: number, end: number): number | undefined {
  const kind = log[at + KIND_AT]!;
  const length = lengthAt(log, at);
  if (kind < FULL || kind > LAST || at + HEAD_BYTES + length > end) return undefined;
  return checksumOf(log.subarray(at + KIND_AT, at + HEAD_BYTES + length)) === checksumAt(log, at) ? kind : undefined;
}

function lengthAt(log: Uint8Array, at: number): number {
  return log[at + LENGTH_AT]! | (log[at + LENGTH_AT + 1]! << 8);
}

/** Reads the stored checksum at an offset. */
export function checksumAt(file: Uint8Array, at: number): number {
  return (file[at]! | (file[at + 1]! << 8) | (file[at + 2]! << 16) | (file[at + 3]! << 24)) >>> 0;
}

/** Computes LevelDB's masked CRC-32C. */
export function checksumOf(bytes: Uint8Array): number {
  const checksum = crc32c(bytes);
  return (((checksum >>> 15) | (checksum << 17)) + MASK_DELTA) >>> 0;
}
