import { totalmem } from 'node:os';
import { CACHE_BYTES_MAX, CACHE_BYTES_MIN, CACHE_SHARE } from '../../core/defaults.js';

/** Returns the record cache size: a bounded share of the machine's or container's memory. */
export function cacheBytesHere(machineBytes = Math.min(totalmem(), process.constrainedMemory() || Infinity)): number {
  return Math.min(Math.max(CACHE_BYTES_MIN, machineBytes * CACHE_SHARE), CACHE_BYTES_MAX);
}
