/**
 * Assigns every test file to one suite. `NAME.SUITE.test.ts` is in that suite. Any other file is in the suite of its
 * folder below `test/`.
 */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './root.mjs';

/** @typedef {typeof SUITES[number]} Suite */
export const SUITES = /** @type {const} */ (['quick', 'extended', 'release']);

/**
 * The folders that are not in the quick suite.
 * @type {ReadonlyMap<string, Suite>}
 */
const FOLDER_SUITES = new Map([
  ['compatibility', 'extended'],
  ['integration', 'extended'],
  ['scenarios', 'extended'],
  ['sim', 'extended'],
  ['bench', 'release'],
]);

/** Returns the path of every test file, relative to the repository root. */
export function testFiles() {
  return readdirSync(join(root, 'test'), { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.test.ts'))
    .map((path) => `test/${path.replaceAll('\\', '/')}`)
    .sort();
}

/**
 * @param {string} file relative to the repository root
 * @returns {Suite}
 */
export function suiteOf(file) {
  const named = SUITES.find((suite) => file.endsWith(`.${suite}.test.ts`));
  return named ?? FOLDER_SUITES.get(file.split('/')[1] ?? '') ?? 'quick';
}

/** @param {string} file relative to the repository root */
export const compiledPathOf = (file) => `dist/${file.replace(/\.ts$/, '.js')}`;

/** Whether `file` is `path` or is inside it.
 * @param {string} path
 * @param {string} file
 */
export const covers = (path, file) => file === path || file.startsWith(`${path}/`);
