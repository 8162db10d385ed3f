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
    Object.keys(metafile.inputs).map((path) => /^node_modules\/(@[^/]+\/)?[^/]+/.exec(path)?.[0] ?? ''),
  );
  const licenses = [...packages].filter(Boolean).flatMap((path) =>
    readdirSync(join(root, path))
      .filter((name) => /^(licen[cs]e|notice)/i.test(name))
      .map(
        (name) => `${path.slice('node_modules/'.length)}\n\n${readFileSync(join(root, path, name), 'utf8').trim()}\n`,
      ),
  );
  writeFileSync(file, licenses.join('\n---\n\n'));
}
