/**
 * Detects an overflow of the Lua runtime's C stack. The stack grows down towards the runtime's static data, and
 * WebAssembly does not trap when it gets there, so one deeply recursive script could corrupt later scripts.
 */
import type { LuaEngine } from 'lua-redis-wasm';

/** The initial stack pointer in lua-redis-wasm 1.5.0, which is the first global of its WebAssembly module. */
const STACK_TOP = 96_800;
const STACK_BYTES = 65_536;
/** The guard is larger than any stack frame, so that no call can skip it. */
const UNTOUCHED = Buffer.alloc(8_192, 0xa5);

/** Marks the end of the stack, and returns a function that tells whether a script has reached it. */
export function guardStack(engine: LuaEngine): () => boolean {
  const memory = (engine as unknown as { readonly exports: { readonly HEAPU8: Uint8Array } }).exports.HEAPU8;
  const guard = memory.subarray(STACK_TOP - STACK_BYTES).subarray(0, UNTOUCHED.length);
  if (guard.some((byte) => byte !== 0)) throw new Error('the Lua runtime has an unexpected memory layout');
  guard.set(UNTOUCHED);
  return () => !UNTOUCHED.equals(guard);
}
