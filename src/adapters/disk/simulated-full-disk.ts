import { measureSpace } from './file-system-space.js';
import type { MeasureSpace } from './free-space.js';
import { ReserveFile } from './reserve-file.js';

/** Halfway between the levels `full` and `critical`. */
const RESERVE_SHARE_LEFT = 3 / 4;

/**
 * Measures a disk as if another program had filled it up to the node's reserve. The node's own writes still succeed.
 */
export const measureAsFull: MeasureSpace = async (folder, reserveBytes) => {
  const [real, fileBytes] = await Promise.all([measureSpace(folder), new ReserveFile(folder).size()]);
  // The node counts its reserve file as free space.
  const leftBytes = Math.floor(reserveBytes * RESERVE_SHARE_LEFT) - fileBytes;
  return { ...real, freeBytes: Math.max(0, Math.min(real.freeBytes, leftBytes)) };
};
