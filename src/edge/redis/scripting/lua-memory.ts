/** Direct access to the Lua runtime's WebAssembly memory. The layout is that of lua-redis-wasm 1.5.0. */
import type { LuaEngine } from 'lua-redis-wasm';

/** The initial stack pointer, which is the first global of the WebAssembly module. The heap starts here. */
const STACK_TOP = 96_800;
const STACK_BYTES = 65_536;
/**
 * The byte pattern written at the end of the C stack to detect an overflow. It is larger than any stack frame, so that
 * no call can skip over it.
 */
const STACK_CANARY = Buffer.alloc(8_192, 0xa5);
/** Offset of the `readonly` field that Redis adds to Lua's `Table` struct. */
const READONLY_OFFSET = 8;
const SNAPSHOT_BYTES_MAX = 512 * 1024;

/**
 * Marks the end of the C stack, and returns a function that tells whether a script has reached it. The stack grows down
 * towards the runtime's static data, and WebAssembly does not trap when it gets there.
 */
export function guardStack(engine: LuaEngine): () => boolean {
  const guard = memoryOf(engine)
    .subarray(STACK_TOP - STACK_BYTES)
    .subarray(0, STACK_CANARY.length);
  expectLayout(guard.every((byte) => byte === 0));
  guard.set(STACK_CANARY);
  return () => !STACK_CANARY.equals(guard);
}

/** Calls `change` while the read-only tables with these Lua expressions are writable. The runtime has no API for it. */
export function withWritableTables(engine: LuaEngine, tables: readonly string[], change: () => void): void {
  const memory = memoryOf(engine);
  const flags = tables.map(
    (table) => (engine.eval(`return tonumber(tostring(${table}):match('0x%x+'))`) as number) + READONLY_OFFSET,
  );
  expectLayout(flags.every((at) => memory[at] === 1));
  for (const at of flags) memory[at] = 0;
  change();
  for (const at of flags) memory[at] = 1;
}

/** Copies the runtime's whole state, including the allocator's, and returns a function that restores it. */
export function snapshot(engine: LuaEngine): () => void {
  const memory = memoryOf(engine);
  // The allocator writes a 4-byte size after its last chunk. The memory beyond that has never been used.
  const end = memory.subarray(0, 2 * SNAPSHOT_BYTES_MAX).findLastIndex((byte) => byte !== 0) + 4;
  expectLayout(end > STACK_TOP && end < SNAPSHOT_BYTES_MAX);
  const copy = memory.slice(0, end);
  return () => memory.set(copy);
}

function memoryOf(engine: LuaEngine): Uint8Array {
  return (engine as unknown as { readonly exports: { readonly HEAPU8: Uint8Array } }).exports.HEAPU8;
}

function expectLayout(isExpected: boolean): void {
  if (!isExpected) throw new Error('the Lua runtime has an unexpected memory layout');
}
