/** `fulcrum node --join`, with a separate folder that simulates another machine. */
import { copyFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import test from 'ava';
import { startCluster } from '../../../cluster/index.js';
import { SECRET_FILE } from '../../../src/adapters/cluster-file/cluster-secret.js';
import { RunningCli, workFolder } from '../cli/run-cli.js';
import { until } from '../../until.js';

test('a node started with --join becomes a voter, restarts with the same command and exits when removed', async (t) => {
  t.timeout(180_000);
  await using cluster = await startCluster();
  await using db = await cluster.connect({ timeoutMs: 30_000 });
  const keys = Array.from({ length: 100 }, (_, index) => `key/${index}`);
  await db.putMany(keys.map((key) => ({ key, value: key })));
  const folder = await workFolder(t);
  const command = ['node', '--join', cluster.addresses[0]!, '--id', 'n4', '--json'];
  const missing = await new RunningCli(folder, command).finished;
  t.is(missing.code, 2);
  t.regex(missing.out, /copy cluster.secret from another node into/);

  await copyFile(join(dirname(cluster.file), SECRET_FILE), join(folder, SECRET_FILE));
  const first = new RunningCli(folder, command);
  t.teardown(() => first.child.kill('SIGKILL'));
  await first.waitForOutput(/"wanted":null/, 120_000);
  const admin = await cluster.admin();
  const states = async (): Promise<string[]> => (await admin.members()).nodes.map(({ id, state }) => `${id} ${state}`);
  t.deepEqual(await states(), ['n1 voting', 'n2 voting', 'n3 voting', 'n4 voting']);
  first.child.kill('SIGKILL');
  await first.finished;

  const second = new RunningCli(folder, command);
  t.teardown(() => second.child.kill('SIGKILL'));
  await second.waitForOutput(/"wanted":null/, 120_000);
  await until(async () => (await states()).every((state) => state.endsWith('voting')));
  for (const { key, ok, result } of await db.getMany(keys)) t.is(ok && result.value, key);

  await admin.changeMembers({ kind: 'remove', node: 'n4' });
  await until(() => second.child.exitCode !== null);
  t.is((await second.finished).code, 0);
});
