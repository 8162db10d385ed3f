/**
 * Memory for packed states and records. An ArrayBuffer of its own costs about a microsecond and 200 bytes
 * of bookkeeping, more than a small state itself, so small ones share a slab. Whoever lives on keeps the
 * whole slab, so only what is short-lived does.
 */
const SHARES = 8;

/** States up to this size share slabs, and are copied to be kept; larger ones have memory of their own. */
export const SHARED_STATE_BYTES_MAX = 3_072;

/** Gives out zeroed bytes that nobody else has or will be given; up to so many from slabs. */
export function slabAllocator(sharedBytesMax: number): (length: number) => Uint8Array {
  const slabBytes = sharedBytesMax * SHARES;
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
