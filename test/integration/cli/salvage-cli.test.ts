import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import test, { type ExecutionContext } from 'ava';
import { openedNodeStore } from '../../adapters/disk/opened-node-store.js';
import { filesOf } from '../../adapters/disk/start-fixture.js';
import { quarantineDamagedData } from '../../../src/adapters/disk/data-folder.js';
import { checkSources } from '../../../src/bin/salvage/source-folders.js';
import { cliIn, workFolder } from './run-cli.js';

const RELEASES = fileURLToPath(new URL('../../../../test/fixtures/releases', import.meta.url));

async function withFolders(t: ExecutionContext): Promise<string> {
  const root = await workFolder(t);
  cpSync(join(RELEASES, '0.3.0', 'folders'), root, { recursive: true });
  return root;
}

test('salvage reads a damaged-… folder, changes nothing in it, and reports in JSON', async (t) => {
  const root = await withFolders(t);
  const aside = await quarantineDamagedData(join(root, 'n1'));
  rmSync(join(aside, 'store', '000001.val'));
  const before = filesOf(aside);
  const { code, out, err } = await cliIn(root)('salvage', aside, '--to', 'out', '--json');
  t.is(code, 1);
  t.like(JSON.parse(out), { cluster: 'local-b5afa886', missing: ['n2', 'n3'], ranges: [{ from: null, to: null }] });
  t.regex(err, /No folder of n2, n3 was named/);
  t.regex(readFileSync(join(root, 'out', 'salvage.ndjson'), 'utf8'), /^{"kind":"outdated","key":"data\/schlüssel"}$/m);
  t.deepEqual(filesOf(aside), before);
  t.false(existsSync(join(root, 'out', 'scratch')));
});

test('salvage refuses a store that is open in a process without a pid file', async (t) => {
  const root = await workFolder(t);
  const store = await openedNodeStore(join(root, 'n1'));
  const { code, err } = await cliIn(root)('salvage', 'n1', '--to', 'out');
  await store.close();
  t.deepEqual([code, readdirSync(join(root, 'out'))], [3, ['.lock']]);
  t.regex(err, /n1 is in use/);
});

test('salvage refuses wrong folders before it writes anything', async (t) => {
  const root = await withFolders(t);
  const [n1, out] = [join(root, 'n1'), join(root, 'out')];
  const refuses = (folders: string[], to: string, message: RegExp): Promise<unknown> =>
    t.throwsAsync(checkSources(folders, to), { code: 'INVALID_ARGUMENT', message });
  symlinkSync(n1, join(root, 'link'));
  await refuses([root], out, /is not a node's data folder/);
  await refuses([join(root, 'n4')], out, /cannot be read/);
  await refuses([n1, join(RELEASES, '0.2.0', 'folders', 'n2')], out, /different clusters/);
  await refuses([n1], join(root, 'link', 'new', 'out'), /is inside a folder to salvage/);
  await refuses([n1], join(root, 'cluster.json'), /cannot hold the backup/);
  mkdirSync(out);
  writeFileSync(join(out, 'backup.json'), '');
  await refuses([n1], out, /is not empty/);
  t.is((await checkSources([n1, join(root, 'link')], join(root, 'new'))).sources.length, 1);
});
