/** Commands write to an existing path as a shell's `>` does. test/adapters/disk/user-files.test.ts has the details. */
import { execFileSync } from 'node:child_process';
import { chmodSync, lstatSync, readFileSync, renameSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import test from 'ava';
import { clientOf, sharedCluster } from '../shared-cluster.js';
import { cliIn, workFolder } from './run-cli.js';

test('export creates a private file, keeps a mode, a link and a named pipe, and writes only data to standard output', async (t) => {
  const cluster = await sharedCluster({ nodes: 1 });
  await (await clientOf(t, cluster)).put('k', 'v');
  const line = '{"key":"k","value":"v"}\n';
  const folder = await workFolder(t);
  const exportTo = (file: string) => cliIn(folder)('export', file, '--cluster', cluster.file);
  const [file, link, pipe] = [join(folder, 'file'), join(folder, 'link'), join(folder, 'pipe')];
  await exportTo(file);
  t.is(statSync(file).mode & 0o777, 0o600);
  writeFileSync(file, 'old');
  chmodSync(file, 0o640);
  symlinkSync('file', link);
  await exportTo(link);
  t.deepEqual([readFileSync(file, 'utf8'), statSync(file).mode & 0o777], [line, 0o640]);

  execFileSync('mkfifo', [pipe]);
  t.is((await Promise.all([readFile(pipe, 'utf8'), exportTo(pipe)]))[0], line);
  t.like(await exportTo('/dev/fd/1'), { code: 0, out: line });
  t.like(await exportTo('absent/file'), { code: 2 });
});

test('init and certs keep the links and modes of the cluster file, certificates and keys', async (t) => {
  const folder = await workFolder(t);
  const fulcrum = cliIn(folder);
  const at = (file: string): string => join(folder, file);
  symlinkSync('shop.json', at('cluster.json'));
  await fulcrum('init', 'db1');
  t.is(statSync(at('shop.json')).mode & 0o777, 0o600);
  chmodSync(at('shop.json'), 0o644);
  await fulcrum('certs', 'create');
  t.regex(readFileSync(at('shop.json'), 'utf8'), /"tls"/);

  renameSync(at('certs/n1.key'), at('vault.key'));
  symlinkSync('../vault.key', at('certs/n1.key'));
  chmodSync(at('vault.key'), 0o440);
  chmodSync(at('certs/n1.pem'), 0o644);
  const key = readFileSync(at('vault.key'), 'utf8');
  t.is((await fulcrum('certs', 'node', 'n1', '--new-key')).code, 0);
  t.not(readFileSync(at('vault.key'), 'utf8'), key);
  t.deepEqual(
    ['shop.json', 'vault.key', 'certs/n1.pem', 'certs/ca.key'].map((file) => lstatSync(at(file)).mode & 0o777),
    [0o644, 0o440, 0o644, 0o600],
  );
});
