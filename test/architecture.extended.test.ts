import { fileURLToPath } from 'node:url';
import test from 'ava';
import { deadFiles, importCycles } from './architecture/graph.js';
import { layerViolations } from './architecture/layers.js';
import { folderCycles } from './architecture/folder-cycles.js';
import { readSources, sourcesOf, type Sources } from './architecture/sources.js';
import { leftovers, disabledTests } from './architecture/forbidden-markers.js';
import { unusedExports } from './architecture/unused-exports.js';

const root = fileURLToPath(new URL('../../', import.meta.url));
const everything = readSources(root, ['src', 'cluster', 'chaos', 'bench', 'examples', 'test']);
const product = only(everything, (path) => !path.startsWith('test/'));
const tests = only(everything, (path) => path.startsWith('test/'));

const programs = [
  'src/index.ts',
  'src/client/resilience/index.ts',
  'src/bin/cli.ts',
  'src/bin/quick.ts',
  'src/bin/full-cli.ts',
  'src/bin/node-command.ts',
  'src/bin/node-process/main.ts',
  'src/console/page/main.ts',
  'cluster/index.ts',
  'bench/run.ts',
  'bench/cassandra-index.ts',
  'chaos/pacelc/run.ts',
  'chaos/soak.ts',
  'chaos/index.ts',
  'examples/session-store.ts',
  'examples/rate-limited-api.ts',
  'examples/order-intake.ts',
  'examples/express-shop.ts',
  'examples/shop.ts',
  'examples/crm.ts',
  'examples/nightly-job.ts',
  'examples/partition-test.ts',
];
const isProgram = (path: string): boolean => programs.includes(path);
const isHarness = (path: string): boolean => path.startsWith('chaos/') || path.startsWith('bench/');

function only(sources: Sources, matches: (path: string) => boolean): Sources {
  return new Map([...sources].filter(([path]) => matches(path)));
}

test('the architecture checks read the real source files', (t) => {
  for (const path of ['src/core/placement/ring.ts', 'test/architecture.extended.test.ts'])
    t.true(everything.has(path), path);
});

test('files import only what their layer allows', (t) => {
  t.deepEqual(layerViolations(product), []);
});

test('there are no import cycles between files', (t) => {
  t.deepEqual(importCycles(everything), []);
});

const layers = ['core', 'ports', 'node', 'client', 'adapters', 'edge', 'console', 'bin'].map((name) => `src/${name}`);

test('there are no import cycles between the folders of a layer', (t) => {
  t.deepEqual(folderCycles(product, [...layers, 'cluster', 'chaos', 'bench']), []);
  t.deepEqual(
    folderCycles(product, ['src/edge/gateway', 'src/edge/redis', 'src/adapters/grpc', 'src/adapters/wire']),
    [],
  );
});

test('only the files that assemble a node take its whole context', (t) => {
  const inFolders = [...product].filter(([path]) => /^src\/node\/.+\//.test(path));
  const takesAll = /(?::|=>|extends|&) CoordinatorContext\b/;
  t.regex(product.get('src/node/create-node-context.ts')!, takesAll);
  t.deepEqual(
    inFolders.filter(([, text]) => takesAll.test(text)).map(([path]) => path),
    [],
  );
});

test('only the Cassandra adapter, the SDK entry point and the cassandra command mention Cassandra', (t) => {
  const knows = [...product].filter(([path, text]) => /^(src|cluster)\//.test(path) && /cassandra/i.test(text));
  const allowed = ['src/index.ts', 'src/bin/commands.ts', 'src/bin/commands/cassandra.ts'];
  const others = knows.map(([path]) => path).filter((path) => !path.startsWith('src/adapters/cassandra/'));
  t.deepEqual(others.sort(), allowed.sort());
});

test('every export is imported by another file', (t) => {
  t.deepEqual(
    unusedExports(everything, (path) => isProgram(path) || path.startsWith('test/')),
    [],
  );
});

test('every file of the product is reached from an entry point', (t) => {
  t.deepEqual(
    deadFiles(product, isProgram).filter((path) => !isHarness(path)),
    [],
  );
});

test('every file of the chaos harness and the benchmarks is reached from a program or a test', (t) => {
  const dead = deadFiles(everything, (path) => isProgram(path) || path.startsWith('test/'));
  t.deepEqual(dead.filter(isHarness), []);
});

test('no comment marks unfinished work', (t) => {
  t.deepEqual(leftovers(everything), []);
});

test('no test is unconditionally skipped or marked as exclusive', (t) => {
  t.deepEqual(disabledTests(tests), []);
});

test('the layer check reports an import of a higher layer', (t) => {
  const sources = sourcesOf({ 'src/core/level.ts': `import { Replica } from '../node/replica.js';` });
  t.deepEqual(layerViolations(sources), ['src/core/level.ts may not import ../node/replica.js']);
});

test('the layer check reports every form of import', (t) => {
  const forms = [
    `import '../node/replica.js';`,
    `import type { A } from '../node/replica.js';`,
    `export * from '../node/replica.js';`,
    `const a = await import('../node/replica.js');`,
    `let a: import('../node/replica.js').A;`,
    `const a = new URL('../node/replica.js', import.meta.url);`,
  ];
  for (const form of forms) t.is(layerViolations(sourcesOf({ 'src/client/a.ts': form })).length, 1, form);
});

test('the layer check forbids Node built-ins only in the pure layers', (t) => {
  const text = `import { readFile } from 'node:fs/promises';`;
  for (const layer of ['core', 'ports', 'node', 'client']) {
    t.is(layerViolations(sourcesOf({ [`src/${layer}/a.ts`]: text })).length, 1, layer);
  }
  t.deepEqual(layerViolations(sourcesOf({ 'src/adapters/a.ts': text, 'cluster/a.ts': text })), []);
});

test('the layer check reports a package that the layer may not import', (t) => {
  const text = `import { Level } from 'level'; import { status } from '@grpc/grpc-js';`;
  t.deepEqual(layerViolations(sourcesOf({ 'src/adapters/a.ts': text, 'test/a.ts': text })), []);
  t.is(layerViolations(sourcesOf({ 'src/node/a.ts': text })).length, 2);
  t.is(layerViolations(sourcesOf({ 'src/bin/a.ts': text })).length, 2);
});

test('the layer check lets the edge import types of the node layer, but not its code', (t) => {
  const types = `import type { A } from '../node/a.js'; import { type B } from '../node/a.js';`;
  t.deepEqual(layerViolations(sourcesOf({ 'src/edge/a.ts': types })), []);
  t.is(layerViolations(sourcesOf({ 'src/edge/a.ts': `import { type B, run } from '../node/a.js';` })).length, 1);
});

test('the layer check lets the cluster start the node process, but not import it', (t) => {
  const started = `new URL('../src/bin/node-process.js', import.meta.url);`;
  t.deepEqual(layerViolations(sourcesOf({ 'cluster/a.ts': started })), []);
  t.is(layerViolations(sourcesOf({ 'cluster/a.ts': `import '../src/bin/node-process.js';` })).length, 1);
});

test('the layer check reports a file that belongs to no layer', (t) => {
  t.deepEqual(layerViolations(sourcesOf({ 'src/misc/a.ts': '' })), ['src/misc/a.ts belongs to no layer']);
});

test('the cycle check reports an indirect cycle, but not a diamond', (t) => {
  const chain = { 'a.ts': `import './b.js';`, 'b.ts': `import './c.js';`, 'c.ts': `import type { A } from './a.js';` };
  t.deepEqual(importCycles(sourcesOf(chain)), ['a.ts → b.ts → c.ts → a.ts']);
  const started = { 'a.ts': `import './b.js';`, 'b.ts': `new URL('./a.js', import.meta.url);` };
  t.deepEqual(importCycles(sourcesOf(started)), []);
  const diamond = { 'a.ts': `import './b.js'; import './c.js';`, 'b.ts': `import './c.js';`, 'c.ts': '' };
  t.deepEqual(importCycles(sourcesOf(diamond)), []);
});

test('the folder cycle check reports a cycle even if no files form one', (t) => {
  const sources = {
    'src/core/a/one.ts': `import '../b/two.js';`,
    'src/core/a/other.ts': '',
    'src/core/b/two.ts': `import '../root.js';`,
    'src/core/root.ts': `import type { A } from './a/other.js';`,
  };
  t.deepEqual(folderCycles(sourcesOf(sources), ['src/core']), [
    'src/core/a → src/core/b → src/core/root.ts → src/core/a',
  ]);
  t.deepEqual(folderCycles(sourcesOf({ ...sources, 'src/core/root.ts': '' }), ['src/core']), []);
});

test('the export check reports unused exports and recognizes every form of import', (t) => {
  const sources = sourcesOf({
    'a.ts': 'export const one = 1, two = 2;\nexport type Three = 3;\nexport const idle = 4;',
    'b.ts': `import { one as uno } from './a.js'; export { two } from './a.js'; let x: import('./a.js').Three;`,
    'c.ts': 'export const all = 1;',
    'd.ts': `import * as c from './c.js';`,
  });
  t.deepEqual(
    unusedExports(sources, () => false),
    ['a.ts exports idle, which no other file uses'],
  );
});

test('the reachability check reports files that only dead files import', (t) => {
  const sources = sourcesOf({
    'index.ts': `export { a } from './a.js';`,
    'a.ts': `new URL('./started.js', import.meta.url);`,
    'started.ts': '',
    'dead.ts': `import './deader.js';`,
    'deader.ts': '',
  });
  const dead = deadFiles(sources, (path) => path === 'index.ts');
  t.deepEqual(dead, ['dead.ts', 'deader.ts']);
});

test('the unfinished-work check matches whole words only', (t) => {
  for (const word of ['TO' + 'DO', 'FIX' + 'ME', 'X' + 'XX', 'HA' + 'CK']) {
    t.deepEqual(leftovers(sourcesOf({ 'a.ts': `x;\n// ${word}: later` })), [`a.ts:2 // ${word}: later`]);
  }
  t.deepEqual(leftovers(sourcesOf({ 'a.ts': 'const HACKATHON = 1;' })), []);
});

test('the disabled-test check reports skipped and exclusive tests, but allows conditional skips', (t) => {
  for (const call of ['only', 'skip', 'serial.only', 'serial.skip', 'failing', 'todo']) {
    t.is(disabledTests(sourcesOf({ 'a.test.ts': ['test', `${call}('x')`].join('.') })).length, 1, call);
  }
  const chosen = `const withChromium = found ? test : test.skip;\nwithChromium('x', (t) => t.pass());`;
  t.deepEqual(disabledTests(sourcesOf({ 'a.test.ts': chosen })), []);
});
