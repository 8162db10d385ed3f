/**
 * The portable build: the library with its dependencies and protos embedded, as ES modules (.mjs) for bundlers and as
 * CommonJS (.cjs) for Jest. The entry points of a format share chunks, so each class exists once and `instanceof` works.
 */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { dirname, join, relative, sep } from 'node:path';
import { pathToFileURL } from 'node:url';
import { build, transform } from 'esbuild';
import { BUNDLE_ALIASES } from './bundle-aliases.mjs';
import { writeLicenses } from './licenses.mjs';
import { root } from './root.mjs';

/** @typedef {Readonly<Record<string, string>>} Entries Module paths below dist/, without extension, by output name. */

export const SDK_ENTRIES = { index: 'src/index', resilience: 'src/client/resilience/index' };
export const ALL_ENTRIES = { ...SDK_ENTRIES, cluster: 'cluster/index', chaos: 'chaos/index' };

const dist = join(root, 'dist');
const TARGET = /** @type {const} */ ({ platform: 'node', target: 'node26', logLevel: 'warning' });
const RELATIVE_IMPORT = /((?:from |import ?\(?)["'])(\.[^"']+)\.m?js(?=["'])/g;

/** Replaces `folder` with the portable build of the compiled entry points, and returns the paths of its inputs.
 * @param {Entries} entries
 * @param {string} folder
 * @param {(text: string) => string} [rewrite] applied to every output file
 */
export async function writePortable(entries, folder, rewrite = (text) => text) {
  const { metafile, outputFiles } = await bundle(entries, folder);
  const declarations = declarationsOf(entries);
  rmSync(folder, { recursive: true, force: true });
  /** @param {string} path @param {string} text */
  const write = (path, text) => {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, rewrite(text));
  };
  for (const { path, text } of outputFiles) {
    write(path, text);
    write(path.replace(/\.mjs$/, '.cjs'), await toCommonJs(text));
  }
  for (const [path, text] of declarations) {
    write(join(folder, 'types', relative(dist, path)).replace(/\.ts$/, '.cts'), withCommonJsImports(text));
  }
  for (const [name, path] of Object.entries(entries)) {
    for (const ending of ['d.cts', 'd.mts'])
      write(join(folder, `${name}.${ending}`), `export * from './types/${path}.cjs';\n`);
  }
  writeLicenses(metafile, join(folder, 'licenses.txt'));
  const modules = Object.keys(metafile.inputs).filter((path) => path.startsWith('dist/'));
  return [...modules.map((path) => join(root, path)), ...declarations.keys()];
}

/** @param {Entries} entries @param {string} folder */
function bundle(entries, folder) {
  return build({
    ...TARGET,
    absWorkingDir: root,
    entryPoints: Object.entries(entries).map(([name, path]) => ({ in: join(dist, `${path}.js`), out: name })),
    outdir: folder,
    outExtension: { '.js': '.mjs' },
    bundle: true,
    alias: BUNDLE_ALIASES,
    splitting: true,
    format: 'esm',
    // Optional native code, an optional peer, a loader that only gRPC servers use, and a dependency of the chaos harness.
    external: ['msgpackr-extract', 'cassandra-driver', '@grpc/proto-loader', 'toxiproxy-node-client'],
    define: { 'process.env.MSGPACKR_NATIVE_ACCELERATION_DISABLED': '"true"' },
    plugins: [requiredBuiltins(), embeddedProtos(), originalModuleUrls(folder)],
    metafile: true,
    write: false,
  });
}

/** CommonJS dependencies load Node's built-in modules with `require`, which an ES module does not have.
 * @returns {import('esbuild').Plugin}
 */
function requiredBuiltins() {
  return {
    name: 'required built-ins',
    setup({ onResolve, onLoad }) {
      onResolve({ filter: /^[a-z]/ }, ({ path, kind }) =>
        kind === 'require-call' && isBuiltin(path) ? { path, namespace: 'builtin' } : undefined,
      );
      onLoad({ filter: /./, namespace: 'builtin' }, ({ path }) => ({
        contents: `module.exports = process.getBuiltinModule(${JSON.stringify(path)});`,
      }));
    },
  };
}

/** An application's bundle runs without the package's proto/ folder.
 * @returns {import('esbuild').Plugin}
 */
function embeddedProtos() {
  return {
    name: 'embedded protos',
    setup({ onLoad }) {
      onLoad({ filter: /grpc[\\/]proto-files\.js$/ }, async ({ path }) => {
        const { protoSources } = await import(pathToFileURL(path).href);
        return { contents: `export const protoSources = () => ${JSON.stringify(protoSources())};` };
      });
    },
  };
}

/** The cluster and chaos modules find programs and scenarios relative to their own unbundled location.
 * @param {string} folder
 * @returns {import('esbuild').Plugin}
 */
function originalModuleUrls(folder) {
  return {
    name: 'original module URLs',
    setup({ onLoad }) {
      onLoad({ filter: /dist[\\/](cluster|chaos)[\\/]/ }, ({ path }) => {
        const url = `new URL(${JSON.stringify(relative(folder, path).replaceAll(sep, '/'))}, import.meta.url).href`;
        return { contents: readFileSync(path, 'utf8').replaceAll('import.meta.url', url) };
      });
    },
  };
}

/** esbuild splits only ES modules into chunks, so each chunk is converted afterwards.
 * @param {string} text
 */
async function toCommonJs(text) {
  const { code } = await transform(withCommonJsImports(text), {
    ...TARGET,
    format: 'cjs',
    // The extension selects Node's rule for default imports of CommonJS packages.
    sourcefile: 'chunk.mjs',
    // Jest supports import() only with an experimental flag.
    supported: { 'dynamic-import': false },
    define: { 'import.meta.url': '__moduleUrl' },
    banner: `'use strict'; const __moduleUrl = require('node:url').pathToFileURL(__filename).href;`,
  });
  return code;
}

/** @param {string} text */
const withCommonJsImports = (text) => text.replaceAll(RELATIVE_IMPORT, '$1$2.cjs');

/** Returns the text of each declaration file that the entry points reach, by path.
 * @param {Entries} entries
 */
function declarationsOf(entries) {
  const paths = new Set(Object.values(entries).map((path) => join(dist, `${path}.d.ts`)));
  /** @type {Map<string, string>} */
  const texts = new Map();
  for (const path of paths) {
    const text = readFileSync(path, 'utf8');
    texts.set(path, text);
    for (const [, , target = ''] of text.matchAll(RELATIVE_IMPORT)) paths.add(join(dirname(path), `${target}.d.ts`));
  }
  return texts;
}
