/** Data folders on a system without `statx`, and on a volume with a `lost+found` that belongs to root. */
import type { BigIntStats } from 'node:fs';
import fs from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { waitUntil } from '../../../cluster/processes/wait.js';
import { openDataFolder } from '../../../src/adapters/disk/data-folder.js';

const { stat, open, readdir } = fs;
let changes = 0n;

function withCtimeAsBirth(stats: BigIntStats, offsetNs = 0n): BigIntStats {
  return Object.assign(stats, { birthtimeNs: stats.ctimeNs + offsetNs });
}

Object.assign(fs, {
  stat: async (path: string, options?: { bigint: true }) =>
    options === undefined ? stat(path) : withCtimeAsBirth(await stat(path, options)),
  open: async (...given: Parameters<typeof open>) => {
    const handle = await open(...given);
    const own = handle.stat.bind(handle);
    // The offset makes the later write change the ctime even within one tick of the file system's clock.
    changes += 1n;
    return Object.assign(handle, { stat: async () => withCtimeAsBirth(await own({ bigint: true }), -changes) });
  },
  // File modes would not stop a test that runs as root.
  readdir: (path: string, options: { withFileTypes: true }) =>
    path.endsWith('lost+found')
      ? Promise.reject(Object.assign(new Error('permission denied'), { code: 'EACCES' }))
      : readdir(path, options),
});
syncBuiltinESMExports();

async function newOptions(t: ExecutionContext) {
  const root = await fs.mkdtemp(join(tmpdir(), 'fulcrum-limited-'));
  t.teardown(() => fs.rm(root, { recursive: true, force: true }));
  return { folder: join(root, 'n1'), cluster: 'c', node: 'n1' };
}

test('without file birth times, a data folder is not mistaken for a copy after identity file rewrites and restarts', async (t) => {
  const options = await newOptions(t);
  for (let start = 0; start < 3; start += 1) {
    const opened = await openDataFolder(options);
    t.true(opened.isOriginal);
    await opened.stamp();
    await opened.stamp();
  }
  t.is((await readdir(options.folder)).length, 3, 'only the current stamp file is kept');
});

test('without birth times, a copy is detected even if it keeps the inode and modification times', async (t) => {
  const options = await newOptions(t);
  const copy = `${options.folder}-copy`;
  await openDataFolder(options);
  await fs.cp(options.folder, copy, { recursive: true, preserveTimestamps: true });
  t.false((await openDataFolder({ ...options, folder: copy })).isOriginal);
  const probe = `${options.folder}-clock`;
  const hasTicked = async (): Promise<boolean> => {
    await fs.writeFile(probe, 'now');
    return (await stat(probe)).ctimeMs > (await stat(copy)).ctimeMs;
  };
  t.true(await waitUntil(hasTicked, 60_000));
  for (const name of await readdir(copy)) {
    const { atime, mtime } = await stat(join(copy, name));
    await fs.writeFile(join(options.folder, name), await fs.readFile(join(copy, name)));
    await fs.utimes(join(options.folder, name), atime, mtime);
  }
  t.false((await openDataFolder(options)).isOriginal);
});

test('an unreadable lost+found is skipped, and the other files are still made private', async (t) => {
  const options = await newOptions(t);
  await fs.mkdir(join(options.folder, 'lost+found'), { recursive: true });
  await fs.writeFile(join(options.folder, 'users.json'), '{}', { mode: 0o644 });
  t.true((await openDataFolder(options)).isOriginal);
  t.is((await stat(join(options.folder, 'users.json'))).mode & 0o777, 0o600);
});
