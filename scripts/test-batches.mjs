/**
 * Runs several test files in one process. AVA starts a process for each file, and loading AVA and the sources, and
 * optimizing the simulator, takes longer than the tests of most files.
 */
import { createHash } from 'node:crypto';
import { readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { root } from './root.mjs';
import { compiledPathOf } from './test-suites.mjs';

/** @typedef {{ folder: string, files: string[] }} Batch */

/** The number of files per batch, for each folder that has batches. Simulations are long, so their batches are small. */
const FILES_PER_BATCH = new Map([
  ['adapters', 12],
  ['bin', 12],
  ['chaos', 12],
  ['client', 24],
  ['console', 24],
  ['core', 40],
  ['edge', 20],
  ['node', 24],
  ['sim', 7],
]);
const AVA_IMPORT = "import test from 'ava';";
/** Hooks would apply to the whole batch, and so would replaced built-in functions and planted bugs. */
const NEEDS_OWN_PROCESS = /\btest\.(serial\.)?(before|after|macro|meta)|node:(dns|module)/;
const RELATIVE_IMPORT = /^(?:import|export) (?:[^;]* from )?'(\.[^']+)';/gm;
const DEFERRED_TESTS = JSON.stringify(new URL('deferred-tests.mjs', import.meta.url).href);

/**
 * Splits test files into batches and files that run alone.
 * @param {readonly string[]} files relative to the repository root
 */
export function planBatches(files) {
  const shareable = files.filter(canShareProcess);
  /** @type {Batch[]} */
  const batches = [];
  for (const [folder, size] of FILES_PER_BATCH) {
    const inFolder = shareable.filter((file) => folderOf(file) === folder);
    const count = inFolder.length < 2 ? 0 : Math.ceil(inFolder.length / size);
    // Neighbouring files tend to be equally slow, so they go to different batches.
    for (let batch = 0; batch < count; batch += 1)
      batches.push({ folder, files: inFolder.filter((_, index) => index % count === batch) });
  }
  const batched = new Set(batches.flatMap((batch) => batch.files));
  return { batches, alone: files.filter((file) => !batched.has(file)) };
}

/**
 * Calls `run` with the compiled files that AVA must run for `files`. The batches exist until `run` ends.
 * @template T
 * @param {readonly string[]} files relative to the repository root
 * @param {(compiled: string[]) => Promise<T>} run
 */
export async function withBatches(files, run) {
  const { batches, alone } = planBatches(files);
  const written = batches.map(writeBatch);
  try {
    return await run([...written, ...alone.map(compiledPathOf)]);
  } finally {
    for (const path of written) rmSync(join(root, path), { force: true });
  }
}

/** @param {string} file */
const folderOf = (file) => file.split('/')[1] ?? '';

/**
 * Checks a test file and the test helpers that it imports. A helper that imports AVA would start the batch too early.
 * @param {string} file
 */
function canShareProcess(file) {
  if (!FILES_PER_BATCH.has(folderOf(file))) return false;
  const entry = join(root, compiledPathOf(file));
  const modules = new Set([entry]);
  for (const path of modules) {
    const code = readFileSync(path, 'utf8');
    if (NEEDS_OWN_PROCESS.test(code)) return false;
    if (path === entry ? !code.includes(AVA_IMPORT) : code.includes("from 'ava'")) return false;
    for (const [, specifier = ''] of code.matchAll(RELATIVE_IMPORT)) {
      const imported = resolve(dirname(path), specifier);
      if (imported.startsWith(join(root, 'dist', 'test'))) modules.add(imported);
    }
  }
  return true;
}

/**
 * Writes a test file that imports a copy of each of the batch's files, and returns its path. A copy differs from the
 * original only in where it gets `test` from.
 * @param {Batch} batch
 */
function writeBatch({ folder, files }) {
  const base = join(root, 'dist', 'test', folder);
  const imports = files.map((file) => {
    const compiled = join(root, compiledPathOf(file));
    const name = relative(base, compiled).replaceAll('\\', '/');
    const prefix = JSON.stringify(name.replace(/\.test\.js$/, '').replaceAll('/', ' › '));
    const deferred = `import { deferredTest } from ${DEFERRED_TESTS}; const test = deferredTest(${prefix});`;
    replaceFile(
      `${compiled}.batched.mjs`,
      readFileSync(compiled, 'utf8').replace(AVA_IMPORT, () => deferred),
    );
    return `import ${JSON.stringify(`./${name}.batched.mjs`)};\n`;
  });
  const path = `dist/test/${folder}/batch-${createHash('sha1').update(files.join()).digest('hex').slice(0, 6)}.test.js`;
  const declaration = `import { declareDeferredTests } from ${DEFERRED_TESTS};\ndeclareDeferredTests();\n`;
  replaceFile(join(root, path), imports.join('') + declaration);
  return path;
}

/**
 * Writes a file atomically, because another run may be importing it, and an empty module would hide its tests.
 * @param {string} path
 * @param {string} content
 */
function replaceFile(path, content) {
  writeFileSync(`${path}.${process.pid}`, content);
  renameSync(`${path}.${process.pid}`, path);
}
