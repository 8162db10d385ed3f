/** Sizes a node's caches and buffers from the memory of its machine or container. */
import { totalmem } from 'node:os';
import { CACHE_BYTES_MAX, CACHE_SHARE, UNSCALED_MEMORY_BYTES_MIN, MEMORY_BYTES_MIN } from '../../core/defaults.js';
import { cgroupMemoryLimit } from './cgroup-memory.js';

const MEBIBYTE = 1024 * 1024;

/** Returns the container's memory limit, or the machine's memory if that is less. */
export function machineMemoryBytes(): number {
  return Math.min(totalmem(), process.constrainedMemory() || Infinity, cgroupMemoryLimit());
}

/** Returns the record cache size: a bounded share of the memory. */
export function defaultCacheBytes(memoryBytes = machineMemoryBytes()): number {
  return Math.floor(Math.min(Math.max(memoryBytes, MEMORY_BYTES_MIN) * CACHE_SHARE, CACHE_BYTES_MAX));
}

/** Returns the factor, at most 1, by which the caches and buffers of fixed size shrink to fit the memory. */
export function memoryScale(memoryBytes = machineMemoryBytes()): number {
  return Math.min(Math.max(memoryBytes, MEMORY_BYTES_MIN) / UNSCALED_MEMORY_BYTES_MIN, 1);
}

/**
 * Returns the size of LevelDB's write buffer. A larger buffer lowers write amplification, so it reaches its full size
 * with less memory than the caches do.
 */
export function defaultWriteBufferBytes(memoryBytes = machineMemoryBytes()): number {
  const spareBytes = Math.max(0, memoryBytes - MEMORY_BYTES_MIN);
  return Math.floor(Math.min(16 * MEBIBYTE + spareBytes / 8, 64 * MEBIBYTE));
}
