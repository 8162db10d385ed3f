/** How much of its disk a node keeps free, and what it does as the free space falls (docs/protocol.md rule 29). */
import type { ErrorDetails } from '../errors.js';

/**
 * - `low`: the node warns.
 * - `full`: only the reserve is left. The node takes no part in new writes that add data.
 * - `critical`: half of the reserve is used. The node also stops taking repairs that add data.
 */
export type DiskLevel = 'ok' | 'low' | 'full' | 'critical';

const MEBIBYTE = 1024 * 1024;
const GIBIBYTE = 1024 * MEBIBYTE;

/** A node on a small disk uses smaller segments for its write-ahead log, down to this size. */
export const SEGMENT_BYTES_MIN = 256 * 1024;

/**
 * The largest value that can overwrite another without counting as added data. Larger values always count, because the
 * replaced value stays on disk for a while.
 */
export const REPLACEMENT_BYTES_MAX = 4 * 1024;

/** Returns the space that is kept for checkpoints, compaction and deletes on a file system of this size. */
export function reserveBytesOf(capacityBytes: number): number {
  return Math.floor(Math.min(capacityBytes / 4, 32 * MEBIBYTE + capacityBytes / 16, GIBIBYTE));
}

/**
 * Classifies the free disk space. Recovering from `low` or `full` requires an extra margin (hysteresis), so that the
 * level does not change with every checkpoint.
 */
export function diskLevelOf(freeBytes: number, capacityBytes: number, before: DiskLevel): DiskLevel {
  const reserve = reserveBytesOf(capacityBytes);
  const margin = reserve / 8;
  if (freeBytes < reserve / 2) return 'critical';
  if (freeBytes < reserve + (isFull(before) ? margin : 0)) return 'full';
  const warning = reserve + Math.min(capacityBytes / 8, 32 * GIBIBYTE);
  return freeBytes < warning + (before === 'ok' ? 0 : margin) ? 'low' : 'ok';
}

export function isFull(level: DiskLevel): boolean {
  return level === 'full' || level === 'critical';
}

/**
 * A full disk is the only cause of an OVERLOADED error that is not retryable. Older SDKs know no other fitting code.
 */
export function isDiskFullError({ code, retryable }: Pick<ErrorDetails, 'code' | 'retryable'>): boolean {
  return code === 'OVERLOADED' && !retryable;
}
