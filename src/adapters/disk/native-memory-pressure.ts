/**
 * Tells V8 about native memory that only a full garbage collection frees. V8 starts one after about 64 MiB of new
 * external memory, but JavaScript cannot report such memory directly. This module allocates buffers of the same size
 * instead, and never writes to them.
 */
const BUFFER_BYTES = 1024 * 1024;

/** Only a full collection clears a registration, so each buffer lives as long as the memory that it stands for. */
const buffers = new FinalizationRegistry<undefined>(() => undefined);
let unreportedBytes = 0;

export function reportNativeGarbage(bytes: number): void {
  for (unreportedBytes += bytes; unreportedBytes >= BUFFER_BYTES; unreportedBytes -= BUFFER_BYTES)
    buffers.register(Buffer.allocUnsafeSlow(BUFFER_BYTES).buffer, undefined);
}
