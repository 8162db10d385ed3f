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

/** Covers an empty node's small files, and the writes that are in flight when its disk fills. */
const BASE_BYTES = 32 * MEBIBYTE;

/** Returns the reserve of a node whose data fills a file system of this size. */
export function reserveBytesMaxOf(capacityBytes: number): number {
  return Math.floor(Math.min(capacityBytes / 4, BASE_BYTES + capacityBytes / 16, GIBIBYTE));
}

interface DiskUse {
  readonly capacityBytes: number;
  /** The size of the node's files. A compaction rewrites at most this much. */
  readonly storedBytes: number;
  /** The size to which the node's logs can grow, however little data it has. */
  readonly logBytesMax: number;
  /** The `diskReserveBytes` setting. */
  readonly reserveBytes?: number | undefined;
}

export interface DiskThresholds {
  /** The space that is kept for checkpoints, compaction and deletes. */
  readonly reserveBytes: number;
  /** The free space below which the level is `low`. */
  readonly warningBytes: number;
}

/** Both thresholds follow the node's own data, because other programs may use most of the disk. */
export function diskThresholdsOf(use: DiskUse): DiskThresholds {
  const { capacityBytes, storedBytes, logBytesMax } = use;
  const dataBytes = BASE_BYTES + storedBytes;
  const reserveBytes = use.reserveBytes ?? Math.min(reserveBytesMaxOf(capacityBytes), dataBytes + logBytesMax);
  return { reserveBytes, warningBytes: reserveBytes + Math.min(capacityBytes / 8, 32 * GIBIBYTE, dataBytes) };
}

/**
 * Classifies the free disk space. Recovering from `low` or `full` requires an extra margin (hysteresis), so that the
 * level does not change with every checkpoint.
 */
export function diskLevelOf(freeBytes: number, thresholds: DiskThresholds, before: DiskLevel): DiskLevel {
  const { reserveBytes, warningBytes } = thresholds;
  const margin = reserveBytes / 8;
  if (freeBytes < reserveBytes / 2) return 'critical';
  if (freeBytes < reserveBytes + (isFull(before) ? margin : 0)) return 'full';
  return freeBytes < warningBytes + (before === 'ok' ? 0 : margin) ? 'low' : 'ok';
}

export function isFull(level: DiskLevel): boolean {
  return level === 'full' || level === 'critical';
}

/**
 * A full disk is the only cause of an OVERLOADED error that is not retryable.
 */
export function isDiskFullError({ code, retryable }: Pick<ErrorDetails, 'code' | 'retryable'>): boolean {
  return code === 'OVERLOADED' && !retryable;
}
