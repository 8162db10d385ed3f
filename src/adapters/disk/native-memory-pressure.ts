/**
 * Tells V8 about native memory that only a full garbage collection frees. V8 starts one after about 64 MiB of new
 * external memory, but JavaScript cannot report such memory directly. This module allocates buffers of the same size
 * instead, and never writes to them.
 */
const BUFFER_BYTES = 1024 * 1024;

/** Holds each buffer until its owner is collected. On Node 26, a minor collection frees a buffer that is held weakly. */
const buffers = new FinalizationRegistry<Buffer>(() => undefined);
let unreportedBytes = 0;

/** Reports native memory that stays allocated until `owner` is collected. */
export function reportNativeGarbage(owner: object, bytes: number): void {
  for (unreportedBytes += bytes; unreportedBytes >= BUFFER_BYTES; unreportedBytes -= BUFFER_BYTES)
    buffers.register(owner, Buffer.allocUnsafeSlow(BUFFER_BYTES));
}
