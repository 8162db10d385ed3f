/** Whichever backups to one folder succeed, fail or are killed, the folder holds the last one that succeeded. */
import { randomBytes } from 'node:crypto';
import { mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import type { LocalCluster } from '../../../cluster/index.js';
import { readBackup } from '../../../src/adapters/backup/backup-files.js';
import { readBackupFiles } from '../../../src/adapters/backup/backup-folder.js';
import type { Client } from '../../../src/index.js';
import { fc } from '../../property-testing.js';
import { until } from '../../until.js';
import { sharedCluster } from '../shared-cluster.js';
import { PAUSE_WHEN_COPYING, resume, whenPaused } from './paused-backup.js';
import { cliIn, RunningCli, workFolder } from './run-cli.js';

const WAITING = /Waiting for another command that writes to saved/;

let cluster: LocalCluster;
let client: Client;

test.before(async () => {
  cluster = await sharedCluster({ nodes: 1 });
  client = await cluster.connect({ timeoutMs: 30_000 });
});
test.after.always(() => client.close());

function start(t: ExecutionContext, folder: string, args: readonly string[], env = {}): RunningCli {
  const cli = new RunningCli(folder, ['backup', ...args, '--cluster', cluster.file], undefined, env);
  t.teardown(() => void cli.child.kill('SIGKILL'));
  return cli;
}

async function keysIn(t: ExecutionContext, folder: string): Promise<string[]> {
  const keys: string[] = [];
  const { problems } = await readBackup(readBackupFiles(join(folder, 'saved')), (entries) =>
    Promise.resolve(void keys.push(...entries.map(({ key }) => key))),
  );
  t.deepEqual(problems, []);
  return keys;
}

test.serial('a backup waits for a paused one, and runs once that is killed or has finished', async (t) => {
  const folder = await workFolder(t);
  await client.put('first', 1);
  t.is((await start(t, folder, ['saved']).finished).code, 0);
  const flags = await fc.sample(fc.subarray(['--no-atomic']), { numRuns: 4 });
  for (const [round, signal] of (['SIGKILL', undefined] as const).entries()) {
    const before = await keysIn(t, folder);
    const slow = start(t, folder, ['saved', ...flags[2 * round]!], PAUSE_WHEN_COPYING);
    await whenPaused(slow);
    await client.put(`round/${round}`, round);
    // Another spelling of the path and another temporary folder, as in a container. This one cannot be used.
    const second = start(t, folder, ['saved/../saved', ...flags[2 * round + 1]!], { TMPDIR: join(folder, 'absent') });
    await until(() => WAITING.test(second.err) || second.child.exitCode !== null);
    t.regex(second.err, WAITING);
    t.deepEqual(await keysIn(t, folder), before);

    if (signal) slow.child.kill(signal);
    else resume(slow);
    t.deepEqual([(await slow.finished).code, (await second.finished).code], [signal ? null : 0, 0], second.err);
    t.deepEqual(await keysIn(t, folder), [...before, `round/${round}`]);
    t.is(readdirSync(join(folder, 'saved')).length, 3, 'the manifest, one part and the lock file');
  }
});

test.serial('a backup fails if it cannot create the lock file', async (t) => {
  const folder = await workFolder(t);
  mkdirSync(join(folder, 'saved', '.lock'), { recursive: true });
  const { code, err } = await cliIn(folder)('backup', 'saved', '--cluster', cluster.file);
  t.is(code, 2);
  t.regex(err, /The folder saved cannot be written: EISDIR.*Nothing was changed/);
});

test.serial('a backup to standard output fails if its reader goes away', async (t) => {
  await client.put('large', randomBytes(1_000_000));
  const cli = start(t, await workFolder(t), ['-']);
  cli.child.stdout!.destroy();
  const { code, err } = await cli.finished;
  t.is(code, 3);
  t.regex(err, /Standard output cannot be written: .*EPIPE.*The output is incomplete/);
});
