/**
 * Makes one file each of four programs and of most that they load. To find and load some hundred modules takes a node
 * half of the processor time of its start, and a command longer than to ask the cluster.
 */
import { readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { pathToFileURL } from 'node:url';
import { build } from 'esbuild';
import { writeLicenses } from './licenses.mjs';
import { root } from './root.mjs';

const folder = join(root, 'dist', 'src', 'bin');
const URL_OF = `const __urlOf = (module) => new URL(module, require('node:url').pathToFileURL(__filename)).href;`;

for (const old of readdirSync(folder)) if (/\.cjs\b/.test(old)) rmSync(join(folder, old), { force: true });

/** @type {import('esbuild').BuildOptions} */
const withNode = {
  // They bring native code, or are rarely asked for.
  external: ['level', 'msgpackr', '@grpc/proto-loader', '@grpc/reflection', 'grpc-health-check'],
};
await bundle('node-process/main', 'node-process', withNode, importedAtOnce);
await bundle('node-command', 'node-command', withNode, importedAtOnce);
await bundle('whole', 'whole', withNode);

const inputs = await bundle('quick', 'quick', {
  // Packages look for these while they run, and do without them. Native decoding is for many values a second: it takes
  // longer to load than a command takes in all to read one.
  external: ['@grpc/proto-loader', 'msgpackr-extract'],
  define: { 'process.env.MSGPACKR_NATIVE_ACCELERATION_DISABLED': '"true"' },
});
listParts(inputs.filter((path) => !path.startsWith('node_modules/')));
await writeCompletion();

/** Bundles src/bin/ENTRY.ts as NAME.cjs, which src/bin/compiled-program.ts runs; gives the paths of all files that went in.
 * @param {string} entry
 * @param {string} name
 * @param {import('esbuild').BuildOptions} options
 * @param {(source: string) => string} [rewrite] of each module of the project
 */
async function bundle(entry, name, options, rewrite = (source) => source) {
  const { metafile } = await build({
    absWorkingDir: root,
    entryPoints: [`src/bin/${entry}.ts`],
    outfile: join(folder, `${name}.cjs`),
    bundle: true,
    platform: 'node',
    format: 'cjs',
    target: 'node20.19',
    // V8 forgets who loads modules for code that it has kept: `require` does it.
    supported: { 'dynamic-import': false },
    sourcemap: true,
    logLevel: 'warning',
    ...options,
    // Whoever needs it has installed it beside this package.
    external: [...(options.external ?? []), 'cassandra-driver'],
    define: { 'import.meta.url': '__filename', ...options.define },
    banner: { js: `${URL_OF} ${options.banner?.js ?? ''}` },
    plugins: [{ name: 'own modules', setup: (plugin) => loadOwn(plugin, rewrite) }],
    metafile: true,
  });
  writeLicenses(metafile, join(folder, `${name}.licenses.txt`));
  return Object.keys(metafile.inputs);
}

/** The bundler puts off a module that is imported on demand, and all that this imports, by making variables of their constants
 * and classes; V8 then looks each of them up whenever it is used. A node runs for long, so it loads its own at its start.
 * @param {string} source
 */
function importedAtOnce(source) {
  /** @type {string[]} */
  const imports = [];
  const rest = source.replaceAll(/\bimport\(('\.[^']+')\)/g, (_, path) => {
    const name = `__atOnce${imports.length}`;
    imports.push(`\nimport * as ${name} from ${path};`);
    return `Promise.resolve(${name})`;
  });
  return rest + imports.join('');
}

/** Files that are named by their place beside a module are found from where that module is by itself.
 * @param {import('esbuild').PluginBuild} build
 * @param {(source: string) => string} rewrite
 */
function loadOwn({ onLoad }, rewrite) {
  onLoad({ filter: /\.ts$/ }, ({ path }) => {
    const source = rewrite(readFileSync(path, 'utf8'));
    const module = relative(folder, join(root, 'dist', relative(root, path))).replaceAll('\\', '/');
    return { contents: source.replaceAll('import.meta.url', `__urlOf(${JSON.stringify(module)})`), loader: 'ts' };
  });
}

/** The checkout's files in the command, each with its size and time of change: by these src/bin/quick-program.mjs sees
 * whether it is still current.
 * @param {readonly string[]} parts
 */
function listParts(parts) {
  const seen = [...parts, 'package-lock.json'].map((path) => {
    const { size, mtimeMs } = statSync(join(root, path));
    return /** @type {const} */ ([path, size, mtimeMs]);
  });
  // One that was changed meanwhile may have gone in as it was before: without a list, the next command builds again.
  if (seen.some(([, , changedMs]) => changedMs >= performance.timeOrigin)) return;
  writeFileSync(join(folder, 'quick.cjs.parts.json'), JSON.stringify(seen));
}

/** Writes down what Tab completes, for the command `completion`. */
async function writeCompletion() {
  /** @param {string} file */
  const built = (file) => import(pathToFileURL(join(folder, file)).href);
  const { COMMANDS } = await built('commands.js');
  const { wholeProgram } = await built('program.js');
  const { completionWords } = await built('commands/completion.js');
  writeFileSync(join(folder, 'completion.json'), JSON.stringify(completionWords(await wholeProgram(COMMANDS))));
}
