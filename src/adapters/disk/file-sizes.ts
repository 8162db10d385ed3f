/**
 * Chooses a node's file sizes. A small disk gets smaller files, so that rewriting a few of them fits in the reserved
 * disk space.
 */
import { SEGMENT_BYTES_MIN, reserveBytesOf } from '../../core/storage/disk-space.js';

const MEBIBYTE = 1024 * 1024;

interface FileSizes {
  /** Four segments of the write-ahead log take a quarter of the reserve. */
  readonly segmentBytes: number;
  readonly valueFileBytes: number;
  /** One compaction rewrites up to 25 tables. */
  readonly tableBytes: number;
  readonly writeBufferBytesMax: number;
}

/** All sizes reach their maximum on a disk of 16 GiB, or of unknown size. */
export function fileSizesFor(capacityBytes = Infinity): FileSizes {
  const reserve = reserveBytesOf(capacityBytes);
  const share = (parts: number, min: number, max: number): number =>
    Math.floor(Math.min(Math.max(reserve / parts, min), max));
  return {
    segmentBytes: share(16, SEGMENT_BYTES_MIN, 32 * MEBIBYTE),
    valueFileBytes: share(16, MEBIBYTE / 4, 32 * MEBIBYTE),
    tableBytes: share(64, MEBIBYTE, 16 * MEBIBYTE),
    writeBufferBytesMax: share(16, MEBIBYTE / 4, 64 * MEBIBYTE),
  };
}
