/** `replace` wipes a node's disk only if the other replicas can restore its data. */
import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import test from 'ava';
import { startCluster } from '../../../cluster/index.js';
import { putAll, refusal, untilAnswered } from '../calls/client-helpers.js';
import { cliIn, ownPorts, RunningCli, workFolder } from '../cli/run-cli.js';
import { until } from '../../until.js';
import { sharedChaosCluster } from '../shared-cluster.js';

test.serial('replace fails and keeps the disk if keys would lose their majority', async (t) => {
  t.timeout(180_000);
  const folder = await workFolder(t);
  const fulcrum = cliIn(folder);
  await fulcrum('up', '--detach', ...(await ownPorts()));
  await fulcrum('kill', 'n3');
  await fulcrum('put', 'greeting', 'hello');
  const before = await readdir(join(folder, '.fulcrum'));
  const refused = await fulcrum('replace', 'n2');
  t.is(refused.code, 3);
  t.regex(refused.err, /wipe the disk of n2: .*no majority.*n3/);
  t.deepEqual(await readdir(join(folder, '.fulcrum')), before);
  t.is((await fulcrum('get', 'greeting')).out, 'hello');
  t.is((await fulcrum('replace', 'n3')).code, 0, 'the node that is down can be replaced');
});

test.serial('LocalCluster.replace fails with a replication factor of two', async (t) => {
  t.timeout(180_000);
  await using cluster = await startCluster({ nodes: 2, replicas: 2 });
  const before = cluster.nodes;
  const { code, message } = await refusal(cluster.replace('n2'));
  t.is(code, 'UNAVAILABLE');
  t.regex(message, /no majority.*fewer than three replicas/);
  t.deepEqual(cluster.nodes, before);
});

test.serial('replace waits for a recovery in progress instead of restarting it', async (t) => {
  t.timeout(180_000);
  const cluster = await sharedChaosCluster();
  const client = await cluster.connect();
  await putAll(client, [{ key: 'kept', value: 1 }], 'ALL');
  await cluster.kill('n3');
  await rm(cluster.nodes[2]!.folder, { recursive: true });
  // While n3 cannot reach n2, its recovery stops at 50 %.
  await cluster.partition('bridge n1');
  await cluster.restart('n3');
  const admin = await cluster.admin();
  await until(async () => (await admin.members()).nodes[2]!.learnt === 0.5);

  const asking = new RunningCli(await workFolder(t), ['replace', 'n3', '--cluster', cluster.file, '--json']);
  await asking.waitForOutput(/n3 is already recovering/);
  await cluster.heal();
  t.deepEqual(JSON.parse((await asking.finished).out), { node: 'n3', pid: cluster.nodes[2]!.pid, aside: null });
  t.is((await untilAnswered(() => client.get('kept', { level: 'ALL' }))).value, 1);
});

test.serial('checkReplaceable counts a restarted node as soon as it votes', async (t) => {
  t.timeout(180_000);
  const cluster = await sharedChaosCluster();
  const admin = await cluster.admin();
  await cluster.kill('n3');
  t.is((await refusal(admin.checkReplaceable('n2'))).code, 'UNAVAILABLE');
  await cluster.restart('n3');
  await t.notThrowsAsync(admin.checkReplaceable('n2'));
});
