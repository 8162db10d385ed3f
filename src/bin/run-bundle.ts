/** Runs a bundled program with Node's compile cache, to shorten startup. */
import { createRequire, enableCompileCache } from 'node:module';
import { fileURLToPath } from 'node:url';

/**
 * The cache is inside the installation, because another user could put code into the default folder in /tmp.
 * NODE_COMPILE_CACHE takes precedence. Node.js replaces a damaged entry, and ignores a folder that it cannot write.
 * @param name - the file name of a bundle in this folder
 */
export function runBundle(name: string): void {
  enableCompileCache(fileURLToPath(new URL('../../.compile-cache', import.meta.url)));
  createRequire(import.meta.url)(`./${name}`);
}
