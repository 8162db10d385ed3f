/** Sets the V8 flags of a node process. */
import { totalmem } from 'node:os';
import { setFlagsFromString } from 'node:v8';
import { MEMORY_BYTES_MIN } from '../../core/defaults.js';

/** Lets the heap reach four times its live size, the largest factor that V8 would choose automatically. */
const GROWTH_PERCENT = 300;
/** The growth that V8 chooses if it knows that memory is short. */
const SMALL_GROWTH_PERCENT = 30;

/** Call this after the program has loaded, because V8 rejects a code cache that was created under different flags. */
export function tuneV8(memoryBytes: number): void {
  // While the young generation is still small, requests in flight survive its collections. V8 would conclude that they
  // are long-lived and allocate them in the old generation, where they keep their batches alive until a full collection.
  setFlagsFromString('--no-allocation-site-pretenuring');
  tuneHeapGrowth(memoryBytes);
}

/**
 * Makes full garbage collections less frequent. Records live off-heap, so the heap is small, and V8 counts short-lived
 * frame buffers against it. A write-heavy node would otherwise run an almost useless full collection every second.
 */
function tuneHeapGrowth(memoryBytes: number): void {
  const isSmall = memoryBytes < 2 * MEMORY_BYTES_MIN;
  // With little memory, keep V8's own growth, unless the limit is on a parent cgroup, which V8 does not see.
  if (isSmall && memoryBytes >= Math.min(totalmem(), process.constrainedMemory() || Infinity)) return;
  setFlagsFromString(`--heap-growing-percent=${isSmall ? SMALL_GROWTH_PERCENT : GROWTH_PERCENT}`);
}
