/** A backup is replaced only by the cluster that made it, or by one that was restored from it. */
import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import test from 'ava';
import { startCluster } from '../../../cluster/index.js';
import { PAUSE_WHEN_COPYING, resume, whenPaused } from './paused-backup.js';
import { cliIn, ownPorts, RunningCli, workFolder } from './run-cli.js';

test('a cluster that has lost its data cannot replace its backup, but the restored cluster can', async (t) => {
  t.timeout(280_000);
  const folder = await workFolder(t);
  const run = cliIn(folder);
  await using cluster = await startCluster({ nodes: 1, folder: join(folder, 'first') });
  const backup = ['backup', 'saved', '--cluster', cluster.file];
  const manifest = (): Promise<string> => readFile(join(folder, 'saved', 'backup.json'), 'utf8');
  {
    await using client = await cluster.connect({ timeoutMs: 30_000 });
    await client.put('stock', 7);
  }
  t.is((await run(...backup, '--no-atomic')).code, 0);
  t.notRegex(await manifest(), /identity/);
  t.is((await run(...backup)).code, 0);
  const good = await manifest();

  const interrupted = new RunningCli(folder, backup, undefined, PAUSE_WHEN_COPYING);
  t.teardown(() => void interrupted.child.kill('SIGKILL'));
  await whenPaused(interrupted);
  await cluster.kill('n1');
  await rm(join(folder, 'first', 'n1'), { recursive: true });
  await cluster.restart('n1');
  resume(interrupted);
  t.regex((await interrupted.finished).err, /lost its data or was replaced during the backup/);
  const refused = await run(...backup);
  t.is(refused.code, 2);
  t.regex(refused.err, /another cluster that is also named/);
  t.is(await manifest(), good);

  t.is((await run('restore', 'saved', '--nodes', '1')).code, 0);
  t.is((await run('up', '--detach', ...(await ownPorts()))).code, 0);
  const replaced = await run('backup', 'saved', '--json');
  t.like(JSON.parse(replaced.out), { keys: 1 });
  t.not(await manifest(), good);
});
