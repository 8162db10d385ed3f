/**
 * A slab allocator for encoded states and records. A separate ArrayBuffer costs about 1 µs and 200 bytes, more than a
 * small state. Use slabs only for short-lived data, because one live view retains the whole slab.
 */
const ALLOCATIONS_PER_SLAB_MIN = 8;

/** States up to this size are allocated from slabs, and must be copied for long-term storage. */
export const SHARED_STATE_BYTES_MAX = 3_072;

/** Returns an allocator of zeroed, never reused bytes. Requests up to `sharedBytesMax` come from a shared slab. */
export function slabAllocator(sharedBytesMax: number): (length: number) => Uint8Array {
  const slabBytes = sharedBytesMax * ALLOCATIONS_PER_SLAB_MIN;
  let slab = new ArrayBuffer(slabBytes);
  let used = 0;
  return (length) => {
    if (length > sharedBytesMax) return new Uint8Array(length);
    if (used + length > slabBytes) {
      slab = new ArrayBuffer(slabBytes);
      used = 0;
    }
    const bytes = new Uint8Array(slab, used, length);
    used += length;
    return bytes;
  };
}
