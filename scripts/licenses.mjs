import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './root.mjs';

/**
 * Writes the licenses of all bundled packages to `file`, which must be distributed with the bundle.
 * @param {import('esbuild').Metafile} metafile
 * @param {string} file
 */
export function writeLicenses(metafile, file) {
  const packages = new Set(
    Object.keys(metafile.inputs).map((path) => /^.*node_modules\/(@[^/]+\/)?[^/]+/.exec(path)?.[0] ?? ''),
  );
  writeFileSync(file, [...packages].filter(Boolean).flatMap(noticesOf).join('\n---\n\n'));
}

/**
 * Returns a package's license files or, if it has none, the license and author that it declares.
 * @param {string} path
 */
function noticesOf(path) {
  /** @param {string} file */
  const read = (file) => readFileSync(join(root, path, file), 'utf8').trim();
  const { name, license, author } = JSON.parse(read('package.json'));
  const files = readdirSync(join(root, path)).filter((file) => /^(licen[cs]e|notice|copying)/i.test(file));
  if (files.length > 0) return files.map((file) => `${name}\n\n${read(file)}\n`);
  if (!license) throw new Error(`${name} has no license and cannot be bundled. Mark it as external.`);
  return [`${name}\n\nLicense: ${license}\nAuthor: ${author?.name ?? author ?? 'not stated'}\n`];
}
