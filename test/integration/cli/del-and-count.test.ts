import test from 'ava';
import { clientOf, sharedCluster } from '../shared-cluster.js';
import { RunningCli, workFolder, type Finished } from './run-cli.js';

/** Makes the command take its pipes for a terminal. */
const TERMINAL = { NODE_OPTIONS: '--import=data:text/javascript,process.stdin.isTTY=process.stderr.isTTY=true' };

test('count prints a number, and del deletes a prefix only after confirmation or with --yes', async (t) => {
  const cluster = await sharedCluster({ nodes: 1 });
  const [db, folder] = [await clientOf(t, cluster), await workFolder(t)];
  const run = (args: readonly string[], input?: string, settings = {}): Promise<Finished> =>
    new RunningCli(folder, [...args, '--nodes', cluster.addresses[0]!], input, settings).finished;
  await db.putMany(['a/1', 'a/2', 'b/1', 'c'].map((key) => ({ key, value: 1 })));
  t.like(await run(['count', 'a/']), { code: 0, out: '2\n' });
  t.like(await run(['count', '--from', 'a/2', '--json']), { code: 0, out: '{"count":3}\n' });

  for (const args of [['--prefix', 'a/'], ['--prefix', '', '--yes'], ['c', '--all', '--yes'], []])
    t.is((await run(['del', ...args], 'y\n')).code, 2, args.join(' '));
  for (const answer of ['\n', '']) t.is((await run(['del', '--all'], answer, TERMINAL)).code, 3);
  t.is(await db.count(), 4);

  const confirmed = await run(['del', '--prefix', 'a/'], 'y\n', TERMINAL);
  t.regex(confirmed.err, /Delete 2 keys with the prefix "a\/" from .*\[y\/N\]/);
  t.like(confirmed, { code: 0, out: 'deleted 2 keys with the prefix "a/"\n' });
  t.like(await run(['del', '--all', '--yes', '--json']), { code: 0, out: '{"prefix":"","deleted":2}\n' });
  t.is(await db.count(), 0);
});
