import type { DiskLevel } from '../core/storage/disk-space.js';

/** The space left on a node's disk. Reading it does no I/O. */
export interface DiskSpace {
  readonly level: DiskLevel;
  /** The bytes that can be written before the level becomes `critical`. */
  readonly headroomBytes: number;
}

export const UNLIMITED_SPACE: DiskSpace = { level: 'ok', headroomBytes: Infinity };
