/** Writes dist/portable/ from the compiler's output, unless none of its inputs changed. */
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ALL_ENTRIES, writePortable } from './portable.mjs';
import { root } from './root.mjs';

const folder = join(root, 'dist', 'portable');
const stamp = join(folder, '.stamp');

if (!isCurrent()) {
  const protos = readdirSync(join(root, 'proto')).map((name) => `proto/${name}`);
  const others = [...protos, 'scripts/portable.mjs', 'package-lock.json'].map((path) => join(root, path));
  const inputs = [...(await writePortable(ALL_ENTRIES, folder)), ...others];
  writeFileSync(stamp, inputs.map((path) => `${modifiedMs(path)}\t${path}`).join('\n'));
}

function isCurrent() {
  if (!existsSync(stamp)) return false;
  const lines = readFileSync(stamp, 'utf8').split('\n');
  // A copied checkout has a stamp that lists the files of the original.
  return lines
    .map((line) => line.split('\t'))
    .every(([time, path = '']) => path.startsWith(join(root, '/')) && modifiedMs(path) === Number(time));
}

/** @param {string} path */
function modifiedMs(path) {
  return statSync(path, { throwIfNoEntry: false })?.mtimeMs;
}
