/**
 * AVA starts a process for each test file, and for a small one that start costs more than its tests do. When the whole
 * suite runs, the files of a folder therefore share processes: as many as use the processors, each of which imports
 * copies of its files. Tests of such a process run one after another and may share a cluster, too.
 */
import { readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { root } from './root.mjs';

/** Folders below test/ whose files may meet in one process. */
const sharing = [
  ...['adapters', 'bench', 'bin', 'chaos', 'client', 'cluster', 'console', 'core', 'docs', 'edge', 'node'],
  ...['integration/calls', 'integration/cli', 'integration/edge', 'integration/faults'],
];

/**
 * What changes or measures the process itself must find it untouched. And AVA begins once the first tests are declared: those
 * that first look whether there is a Cassandra would come too late.
 */
const needsItsOwnProcess = /\bprocess\.(env|memoryUsage|on|once|stderr)\b|\bglobalThis\b|\bwithCassandra\b/;
const importOfAva = /^import test(, \{\})? from 'ava';/m;

/** With two processors a folder's files share one process; with more, fewer do. */
const processesOfFolder = Math.ceil(availableParallelism() / 2);

/**
 * Folders whose tests wait more than they compute: one after the other they would take longer than all the rest.
 * @type {Readonly<Record<string, number>>}
 */
const waiting = { 'integration/cli': 3, 'integration/faults': 2 };

const tests = join(root, 'dist', 'test');
const titledTests = pathToFileURL(join(root, 'scripts', 'titled-tests.mjs')).href;

/** Files for AVA that together hold every test once.
 * @param {{ share: boolean }} how whether files share processes; AVA matches titles only in files of their own
 */
export function everyTest({ share }) {
  const written = readdirSync(join(root, 'test'), { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.test.ts'))
    .map((path) => path.replaceAll('\\', '/').replace(/\.ts$/, '.js'))
    .sort();
  if (!share) return written.map(inDist);
  const alone = new Set(written);
  const groups = sharing.flatMap((folder) => {
    const members = written.filter((path) => path.startsWith(`${folder}/`) && !needsItsOwnProcess.test(read(path)));
    for (const path of members) alone.delete(path);
    const processes = processesOfFolder * (waiting[folder] ?? 1);
    return Array.from({ length: Math.min(processes, members.length) }, (_, group) =>
      writeGroup(
        folder,
        group,
        members.filter((_, index) => index % processes === group),
      ),
    );
  });
  return [...alone, ...groups].map(inDist);
}

/** Three nodes of Cassandra take all that two processors have: beside them, calls of other tests run out of time.
 * @param {string[]} files as {@link everyTest} gives them
 * @returns {string[][]} those of each run of AVA
 */
export function inRuns(files) {
  const heavy = files.filter((file) => /\bwithCassandra\b/.test(readFileSync(join(root, file), 'utf8')));
  return [files.filter((file) => !heavy.includes(file)), ...heavy.map((file) => [file])];
}

/** Gives the path of the file that imports copies of its members.
 * @param {string} folder @param {number} group @param {string[]} members
 */
function writeGroup(folder, group, members) {
  for (const path of members) {
    const title = path.slice(folder.length + 1, -'.test.js'.length).replaceAll('/', ' › ');
    const titled = `import { testsOf } from '${titledTests}'; const test = testsOf('${title}');`;
    writeFileSync(join(tests, copyOf(path)), read(path).replace(importOfAva, titled));
  }
  const file = `${folder}${group === 0 ? '' : `-${group + 1}`}.test.js`;
  const room = folder.slice(folder.lastIndexOf('/') + 1);
  const imports = members.map((path) => `import './${room}/${copyOf(path).slice(folder.length + 1)}';\n`);
  writeFileSync(join(tests, file), imports.join(''));
  return file;
}

/** @param {string} path */
const inDist = (path) => `dist/test/${path}`;

/** @param {string} path */
const copyOf = (path) => path.replace(/\.test\.js$/, '.shared.js');

/** @param {string} path */
const read = (path) => readFileSync(join(tests, path), 'utf8');
