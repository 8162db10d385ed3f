import { execFile, spawnSync } from 'node:child_process';
import { cp, mkdir, mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import test, { type ExecutionContext } from 'ava';

const SOURCES = fileURLToPath(new URL('../../../src/bin/', import.meta.url));
const CACHE = 'dist/.compile-cache';
const RUN_BUNDLE = fileURLToPath(new URL('../../src/bin/run-bundle.js', import.meta.url));

/** Creates a fake checkout whose programs and prepare script print their names when they run. */
async function checkout(t: ExecutionContext): Promise<string> {
  const root = await mkdtemp(join(tmpdir(), 'fulcrum-quick-'));
  t.teardown(() => rm(root, { recursive: true, force: true }));
  for (const folder of ['src/bin', 'dist/src/bin', 'scripts']) await mkdir(join(root, folder), { recursive: true });
  for (const name of ['fulcrum.mjs', 'quick-program.mjs']) await cp(join(SOURCES, name), join(root, 'src/bin', name));
  await cp(RUN_BUNDLE, join(root, 'dist/src/bin/run-bundle.js'));
  await writeFile(join(root, 'package.json'), '{"type":"module","engines":{"node":">=26.14"}}');
  await writeFile(join(root, 'scripts/prepare.mjs'), `export const prepare = () => console.log('prepared');`);
  await writeFile(join(root, 'dist/src/bin/cli.js'), `console.log('whole', ...process.argv.slice(2));`);
  await writeFile(join(root, 'dist/src/bin/quick.cjs'), `console.log('quick', ...process.argv.slice(2));`);
  await writeFile(join(root, 'src/source.ts'), 'as it was');
  const { size, mtimeMs } = await stat(join(root, 'src/source.ts'));
  await writeFile(join(root, 'dist/src/bin/quick.cjs.parts.json'), JSON.stringify([['src/source.ts', size, mtimeMs]]));
  return root;
}

async function fulcrum(root: string, ...args: readonly string[]): Promise<string[]> {
  const env = { ...process.env, NODE_COMPILE_CACHE: undefined, NODE_DISABLE_COMPILE_CACHE: undefined };
  const { stdout } = await promisify(execFile)(process.execPath, [join(root, 'src/bin/fulcrum.mjs'), ...args], { env });
  return stdout.trim().split('\n');
}

test('put, get, del, scan and count run from their own bundle without rebuilding the checkout', async (t) => {
  const root = await checkout(t);
  for (const command of ['get', 'put', 'del', 'scan', 'count'])
    t.deepEqual(await fulcrum(root, command, 'k'), [`quick ${command} k`]);
  t.deepEqual(await fulcrum(root, 'status'), ['prepared', 'whole status']);
  t.deepEqual(await fulcrum(root, 'get', '--help'), ['prepared', 'whole get --help']);
});

test('a Node.js version below that in package.json is refused', async (t) => {
  const launcher = join(await checkout(t), 'src/bin/fulcrum.mjs');
  const runOn = (version: string) => {
    const preload = `data:text/javascript,Object.defineProperty(process.versions, 'node', { value: '${version}' })`;
    return spawnSync(process.execPath, ['--import', preload, launcher, 'get', 'k'], { encoding: 'utf8' });
  };
  for (const version of ['26.14.0', '26.100.0', '27.0.0', '100.0.0'])
    t.like(runOn(version), { status: 0, stdout: 'quick get k\n', stderr: '' });
  for (const version of ['22.20.0', '24.20.0', '25.9.0', '26.2.0', '26.13.1']) {
    const stderr = `fulcrum: Node.js ${version} is too old. Install Node.js 26.14 or newer.\n`;
    t.like(runOn(version), { status: 2, stdout: '', stderr });
  }
});

test('the checkout is rebuilt if a source of the quick bundle is changed or deleted', async (t) => {
  const root = await checkout(t);
  await writeFile(join(root, 'src/source.ts'), 'changed');
  t.deepEqual(await fulcrum(root, 'get', 'k'), ['prepared', 'quick get k']);
  await rm(join(root, 'src/source.ts'));
  t.deepEqual(await fulcrum(root, 'get', 'k'), ['prepared', 'quick get k']);
});

test('the compile cache is saved in the installation, and a damaged entry is replaced', async (t) => {
  const root = await checkout(t);
  await fulcrum(root, 'get', 'k');
  const entries = await readdir(join(root, CACHE), { recursive: true, withFileTypes: true });
  const files = entries.filter((entry) => entry.isFile()).map((entry) => join(entry.parentPath, entry.name));
  t.is(files.length, 1);
  const file = files[0]!;
  // The second file has an intact header, which is all that V8 itself checks.
  for (const damaged of [Buffer.from('damaged'), (await readFile(file)).fill(0xff, 64)]) {
    await writeFile(file, damaged);
    t.deepEqual(await fulcrum(root, 'get', 'k'), ['quick get k']);
    t.notDeepEqual(await readFile(file), damaged);
  }
});

test('a changed bundle does not run from the compile cache', async (t) => {
  const root = await checkout(t);
  await fulcrum(root, 'get', 'k');
  // Keep the source length unchanged, because V8 validates its cache by length only.
  await writeFile(join(root, 'dist/src/bin/quick.cjs'), `console.log('other', ...process.argv.slice(2));`);
  t.deepEqual(await fulcrum(root, 'get', 'k'), ['other get k']);
});

test('a command runs if the compile cache cannot be created', async (t) => {
  const root = await checkout(t);
  // Permissions would not stop root.
  await writeFile(join(root, CACHE), 'not a folder');
  t.deepEqual(await fulcrum(root, 'get', 'k'), ['quick get k']);
});
