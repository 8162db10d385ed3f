/**
 * Packs `fulcrum-client`, the SDK-only package. Its dependencies are bundled, so installing it downloads and compiles
 * nothing else. Run after a build: `node scripts/pack-client.mjs [FOLDER]`
 */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { SDK_ENTRIES, writePortable } from './portable.mjs';
import { root } from './root.mjs';

const NAME = 'fulcrum-client';
const PAGE_LINK = /\[([^\]]+)\]\((?!https?:|#)([^)#]*)[^)]*\)/g;

/** The output folder. As a postpack hook, this script follows `npm pack --pack-destination`. */
const folder = process.argv[2] ?? process.env['npm_config_pack_destination'] ?? '.';
await pack(resolve(process.env['INIT_CWD'] ?? '.', folder));

/** @param {string} destination */
async function pack(destination) {
  const stage = mkdtempSync(join(tmpdir(), `${NAME}-`));
  try {
    await writePortable(SDK_ENTRIES, join(stage, 'dist'), renamed);
    writeFileSync(join(stage, 'package.json'), JSON.stringify(manifest(), undefined, 2));
    writeDocs(stage);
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
  const { version, license, type, engines, keywords, peerDependencies, peerDependenciesMeta } = JSON.parse(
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
    engines,
    ...fallbacks,
    exports,
    sideEffects: false,
    ...peers,
  };
}

/** Writes docs/sdk/client.md as the README, and beside it the pages in its list of links. Links to other pages become text.
 * @param {string} stage
 */
function writeDocs(stage) {
  const about = `# ${NAME}

The SDK of Fulcrum, a distributed key-value store with tunable consistency. It has no dependencies or native code, and works with \`import\`, \`require\`, Jest and esbuild. The server, the \`fulcrum\` command and the chaos harness are in \`fulcrum-kv\`.`;
  const sdk = readPage('sdk.md');
  const pages = [...sdk.matchAll(/^[-|] \[[^\]]+\]\(([\w-]+\.md)\)/gm)].map(([, name = '']) => name);
  /** @param {string} name @param {string} text */
  const write = (name, text) => {
    const linked = text.replaceAll(PAGE_LINK, (link, label, page) => {
      if (page === 'sdk.md') return link.replace('(sdk.md', '(README.md');
      return pages.includes(page) ? link : label;
    });
    writeFileSync(join(stage, name), linked);
  };
  write(
    'README.md',
    renamed(sdk).replace(/^# .*$/m, () => about),
  );
  // The installation page describes both packages by name.
  for (const name of pages) write(name, name === 'installation.md' ? readPage(name) : renamed(readPage(name)));
}

/** @param {string} name */
function readPage(name) {
  return readFileSync(join(root, 'docs', name), 'utf8');
}

/**
 * Replaces `fulcrum-kv` with this package's name, except in entry points that only `fulcrum-kv` has.
 * @param {string} text
 */
function renamed(text) {
  return text.replaceAll(/fulcrum-kv(?!\/(?:cluster|chaos))/g, NAME);
}
