/** How far a node's heap may grow between two full collections of its garbage. */
import { setFlagsFromString } from 'node:v8';

/** Four times what is alive: the most that V8 would choose by itself. */
const GROWTH_PERCENT = 300;

/**
 * Records are kept outside the heap, so the heap is small, and V8 counts the short-lived bytes of frames against it: a
 * node that takes many writes would go through all of it every second and find next to nothing.
 *
 * To be called once the program is loaded. V8 refuses code that was compiled under other flags, so the flag is also taken
 * back before that of this run is kept (src/bin/compiled-program.ts).
 */
export function letHeapGrow(): void {
  setFlagsFromString(`--heap-growing-percent=${GROWTH_PERCENT}`);
  process.prependOnceListener('exit', () => setFlagsFromString('--heap-growing-percent=0'));
}
