/**
 * Bundles each of the four executables into one file to speed up startup. Unbundled, loading hundreds of modules takes
 * half of a node's startup CPU time and most of a short command's run time.
 */
import { readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { pathToFileURL } from 'node:url';
import { build } from 'esbuild';
import { BUNDLE_ALIASES } from './bundle-aliases.mjs';
import { writeLicenses } from './licenses.mjs';
import { root } from './root.mjs';

const folder = join(root, 'dist', 'src', 'bin');
const URL_OF = `const __urlOf = (module) => new URL(module, require('node:url').pathToFileURL(__filename)).href;`;

for (const old of readdirSync(folder)) if (/\.cjs\b/.test(old)) rmSync(join(folder, old), { force: true });

/** @type {import('esbuild').BuildOptions} */
const withNode = {
  // These packages contain native code or are rarely loaded.
  external: [
    'level',
    'msgpackr',
    '@grpc/proto-loader',
    '@grpc/reflection',
    'grpc-health-check',
    '@exodus/bytes/encoding.js',
    'csv-parse',
    '@streamparser/json',
    '@redis/client',
  ],
};
await bundle('node-process/main', 'node-process', withNode, importedAtOnce);
await bundle('node-command', 'node-command', withNode, importedAtOnce);
await bundle('full-cli', 'whole', withNode);

const inputs = await bundle('quick', 'quick', {
  // Optional dependencies. The native MessagePack decoder takes longer to load than it saves in a short command.
  external: ['@grpc/proto-loader', 'msgpackr-extract'],
  define: { 'process.env.MSGPACKR_NATIVE_ACCELERATION_DISABLED': '"true"' },
});
compileModulesEagerly(join(folder, 'quick.cjs'));
listParts(inputs.filter((path) => !path.startsWith('node_modules/')));
await writeCompletion();

/**
 * Bundles src/bin/ENTRY.ts as NAME.cjs, which src/bin/run-bundle.ts runs. Returns the input paths.
 * @param {string} entry
 * @param {string} name
 * @param {import('esbuild').BuildOptions} options
 * @param {(source: string) => string} [rewrite] applied to each of the project's modules
 */
async function bundle(entry, name, options, rewrite = (source) => source) {
  const outfile = join(folder, `${name}.cjs`);
  const { metafile } = await build({
    absWorkingDir: root,
    entryPoints: [`src/bin/${entry}.ts`],
    outfile,
    bundle: true,
    alias: BUNDLE_ALIASES,
    platform: 'node',
    format: 'cjs',
    target: 'node26',
    // External packages are loaded with `require`, so that their static and dynamic imports get the same exports.
    supported: { 'dynamic-import': false },
    sourcemap: true,
    logLevel: 'warning',
    ...options,
    // The Cassandra driver is an optional peer dependency.
    external: [...(options.external ?? []), 'cassandra-driver'],
    define: { 'import.meta.url': '__filename', ...options.define },
    banner: { js: `${URL_OF} ${options.banner?.js ?? ''}` },
    plugins: [{ name: 'own modules', setup: (plugin) => loadOwn(plugin, rewrite) }],
    metafile: true,
  });
  writeFileSync(outfile, asAscii(readFileSync(outfile, 'utf8')));
  writeLicenses(metafile, join(folder, `${name}.licenses.txt`));
  return Object.keys(metafile.inputs);
}

/**
 * Escapes the characters that esbuild leaves in comments and regular expressions. With even one of them, Node decodes
 * the bundle slowly at every start, and keeps two bytes for each of its characters.
 * @param {string} code
 */
function asAscii(code) {
  return code.replaceAll(/[\u0080-\uffff]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

/**
 * Puts esbuild's module functions in parentheses, so that V8 compiles them with the bundle. Node's compile cache holds
 * no lazily compiled function. This only pays for a bundle that runs most of its modules.
 * @param {string} file
 */
function compileModulesEagerly(file) {
  const moduleFunction = /(__(?:commonJS|esm)\(\{\n {2}"[^"]+")(\([^]*?\n {2}\})(?=\n\}\);)/g;
  writeFileSync(file, readFileSync(file, 'utf8').replaceAll(moduleFunction, '$1: (function$2)'));
}

/**
 * Turns dynamic imports of project modules into static imports. esbuild compiles the constants and classes of a lazily
 * loaded module into variables, which V8 must look up on every use. That would slow down a long-running node.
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

/**
 * Loads project modules with `import.meta.url` set to their unbundled location, so that relative paths still resolve.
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

/**
 * Records the size and modification time of each input of the quick bundle. src/bin/quick-program.mjs uses the list to
 * detect a stale bundle.
 * @param {readonly string[]} parts
 */
function listParts(parts) {
  const seen = [...parts, 'package-lock.json'].map((path) => {
    const { size, mtimeMs } = statSync(join(root, path));
    return /** @type {const} */ ([path, size, mtimeMs]);
  });
  // A file edited during bundling may be stale in the bundle. Omitting the list makes the next command rebuild.
  if (seen.some(([, , changedMs]) => changedMs >= performance.timeOrigin)) return;
  writeFileSync(join(folder, 'quick.cjs.parts.json'), JSON.stringify(seen));
}

/** Writes the word list that `fulcrum completion` uses for shell completion. */
async function writeCompletion() {
  /** @param {string} file */
  const built = (file) => import(pathToFileURL(join(folder, file)).href);
  const { COMMANDS } = await built('commands.js');
  const { buildFullProgram } = await built('program.js');
  const { completionWords } = await built('commands/completion.js');
  writeFileSync(join(folder, 'completion.json'), JSON.stringify(completionWords(await buildFullProgram(COMMANDS))));
}
