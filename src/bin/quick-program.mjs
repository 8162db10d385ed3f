/** Runs dist/src/bin/quick.cjs, the fast-starting bundle of put, get, del, scan and count (src/bin/quick.ts). */
import { readFileSync, statSync } from 'node:fs';

const COMMANDS = ['put', 'set', 'get', 'del', 'scan', 'count'];
const root = new URL('../../', import.meta.url);

/**
 * Whether the quick bundle handles these arguments. The full CLI handles --help.
 * @param {readonly string[]} argv
 */
export const isQuick = (argv) => COMMANDS.includes(argv[0] ?? '') && !argv.includes('--help');

/** Whether the bundle is up to date, judged by the size and modification time of each source file. */
export function isCurrent() {
  try {
    /** @type {[string, number, number][]} */
    const parts = JSON.parse(readFileSync(new URL('dist/src/bin/quick.cjs.parts.json', root), 'utf8'));
    return parts.every(([path, size, changedMs]) => {
      const found = statSync(new URL(path, root));
      return found.size === size && found.mtimeMs === changedMs;
    });
  } catch {
    return false;
  }
}

/** Runs the bundle. The import is dynamic because dist/ may not exist until the checkout has been built. */
export async function run() {
  const { runBundle } = await import('../../dist/src/bin/run-bundle.js');
  runBundle('quick.cjs');
}
