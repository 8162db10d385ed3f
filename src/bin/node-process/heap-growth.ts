/** Tunes how much a node's V8 heap may grow between full garbage collections. */
import { setFlagsFromString } from 'node:v8';

/** Lets the heap reach four times its live size, the largest factor that V8 would choose automatically. */
const GROWTH_PERCENT = 300;

/**
 * Makes full garbage collections less frequent. Records live off-heap, so the heap is small, and V8 counts short-lived
 * frame buffers against it. A write-heavy node would otherwise run an almost useless full collection every second.
 *
 * Call this after the program has loaded. V8 rejects a code cache created under different flags, so the flag is reset
 * on exit before src/bin/compiled-program.ts saves the cache.
 */
export function letHeapGrow(): void {
  setFlagsFromString(`--heap-growing-percent=${GROWTH_PERCENT}`);
  process.prependOnceListener('exit', () => setFlagsFromString('--heap-growing-percent=0'));
}
