/**
 * Chooses a node's file sizes. A small disk gets smaller files, so that rewriting a few of them fits in the reserved
 * disk space.
 */
import { SEGMENT_BYTES_MIN } from '../../core/storage/disk-space.js';

const MEBIBYTE = 1024 * 1024;

export interface FileSizes {
  /** Four segments of the write-ahead log take at most a quarter of the reserve. */
  readonly segmentBytes: number;
  readonly valueFileBytes: number;
  /** One compaction rewrites up to 25 tables. */
  readonly tableBytes: number;
  readonly writeBufferBytesMax: number;
}

/**
 * All sizes reach their maximum with a reserve of 1 GiB and 2 GiB of free space.
 *
 * @param reserveBytesMax - the size to which the reserve can grow
 * @param freeBytes - limits the logs, which grow to their full size even if the node stores little data
 */
export function fileSizesFor(reserveBytesMax = Infinity, freeBytes = Infinity): FileSizes {
  const clamp = (bytes: number, min: number, max: number): number => Math.floor(Math.min(Math.max(bytes, min), max));
  const logBytes = Math.min(reserveBytesMax / 16, Math.max(freeBytes / 32, 2 * MEBIBYTE));
  return {
    segmentBytes: clamp(logBytes, SEGMENT_BYTES_MIN, 32 * MEBIBYTE),
    valueFileBytes: clamp(reserveBytesMax / 16, MEBIBYTE / 4, 32 * MEBIBYTE),
    tableBytes: clamp(reserveBytesMax / 64, MEBIBYTE, 16 * MEBIBYTE),
    writeBufferBytesMax: clamp(logBytes, MEBIBYTE / 4, 64 * MEBIBYTE),
  };
}

/** Returns the size to which the write-ahead log and LevelDB's log can grow together. */
export function logBytesMaxOf({ segmentBytes, writeBufferBytesMax }: FileSizes): number {
  return 4 * segmentBytes + writeBufferBytesMax;
}
