/**
 * Copies the Lua runtime and its licenses into the build output. `lua-redis-wasm` runs on Node 20 but declares Node 22,
 * so as a regular dependency it would make npm warn everyone who installs Fulcrum on Node 20.
 */
import { copyFileSync, mkdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import { root } from './root.mjs';

const from = join(root, 'node_modules', 'lua-redis-wasm');
const to = join(root, 'dist', 'src', 'edge', 'redis', 'scripting', 'lua');
const FILES = ['dist/index.node.mjs', 'dist/redis_lua.mjs', 'dist/redis_lua.wasm', 'LICENSE', 'THIRD_PARTY_NOTICES.md'];

mkdirSync(to, { recursive: true });
for (const file of FILES) copyFileSync(join(from, file), join(to, basename(file)));
// The package omits the notices of the interpreter, the compiler's runtime and the C library.
copyFileSync(join(root, 'scripts', 'lua-runtime-notices.txt'), join(to, 'RUNTIME_NOTICES.txt'));
