/**
 * Packs `fulcrum-client`, the SDK-only package. Its dependencies are bundled, so installing it downloads and compiles
 * nothing else. Run after a build: `node scripts/pack-client.mjs [FOLDER]`
 */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { clientPages, NAME, renamed } from './client-pages.mjs';
import { SDK_ENTRIES, writePortable } from './portable.mjs';
import { root } from './root.mjs';

/** The output folder. As a postpack hook, this script follows `npm pack --pack-destination`. */
const folder = process.argv[2] ?? process.env['npm_config_pack_destination'] ?? '.';
await pack(resolve(process.env['INIT_CWD'] ?? '.', folder));

/** @param {string} destination */
async function pack(destination) {
  const stage = mkdtempSync(join(tmpdir(), `${NAME}-`));
  try {
    await writePortable(SDK_ENTRIES, join(stage, 'dist'), renamed);
    writeFileSync(join(stage, 'package.json'), JSON.stringify(manifest(), undefined, 2));
    for (const [name, text] of clientPages()) {
      mkdirSync(dirname(join(stage, name)), { recursive: true });
      writeFileSync(join(stage, name), text);
    }
    cpSync(join(root, 'LICENSE'), join(stage, 'LICENSE'));
    cpSync(join(root, 'proto'), join(stage, 'proto'), { recursive: true });
    mkdirSync(destination, { recursive: true });
    const options = ['--ignore-scripts', '--loglevel=error', '--pack-destination', destination];
    const { status } = spawnSync('npm', ['pack', ...options], { cwd: stage, stdio: ['ignore', 'ignore', 'inherit'] });
    if (status !== 0) throw new Error(`npm pack failed for ${NAME}`);
  } finally {
    rmSync(stage, { recursive: true, force: true });
  }
}

function manifest() {
  /** @type {Readonly<Record<string, unknown>>} */
  const { version, license, type, keywords, peerDependencies, peerDependenciesMeta } = JSON.parse(
    readFileSync(join(root, 'package.json'), 'utf8'),
  );
  const exported = Object.keys(SDK_ENTRIES).map((name) => {
    const [esm, commonJs] = [`./dist/${name}.mjs`, `./dist/${name}.cjs`];
    // Bundlers (`module`) and Node (`module-sync`) load one copy for both import and require. Types are beside each file.
    return [name === 'index' ? '.' : `./${name}`, { module: esm, 'module-sync': esm, require: commonJs, default: esm }];
  });
  // For resolvers that do not read `exports`.
  const fallbacks = {
    main: './dist/index.cjs',
    types: './dist/index.d.cts',
    typesVersions: { '*': { resilience: ['./dist/resilience.d.cts'] } },
  };
  const description = 'The client of Fulcrum, a distributed key-value store with tunable consistency. No dependencies.';
  const exports = { ...Object.fromEntries(exported), './package.json': './package.json' };
  const peers = { peerDependencies, peerDependenciesMeta };
  return {
    name: NAME,
    version,
    description,
    keywords,
    license,
    type,
    // Lower than that of fulcrum-kv, whose nodes need crc32c of node:zlib.
    engines: { node: '>=26.1' },
    ...fallbacks,
    exports,
    sideEffects: false,
    ...peers,
  };
}
