/**
 * After two of three disks are permanently lost, the remaining data is unavailable until an operator accepts the loss.
 */
import { rm } from 'node:fs/promises';
import test from 'ava';
import { startCluster } from '../../../cluster/index.js';
import { putAll, refusal, untilAnswered } from '../calls/client-helpers.js';
import { cliIn, workFolder, type Finished } from '../cli/run-cli.js';
import { clientOf } from '../shared-cluster.js';
import { until } from '../../until.js';

const LOST = ['n2', 'n3'];

const said = async (url: string): Promise<string> => {
  try {
    return await (await fetch(url)).text();
  } catch {
    return '';
  }
};

test('with two of three disks wiped, keys are unavailable until the loss is accepted', async (t) => {
  t.timeout(180_000);
  const cluster = await startCluster();
  t.teardown(() => cluster.stop());
  const client = await clientOf(t, cluster);
  const entries = Array.from({ length: 60 }, (_, index) => ({ key: `key/${index}`, value: index }));
  await putAll(client, entries, 'ALL');

  for (const id of LOST) {
    await cluster.kill(id);
    await rm(cluster.nodes.find((node) => node.id === id)!.folder, { recursive: true });
  }
  const areBack = Promise.all(LOST.map((id) => cluster.restart(id)));
  const n1 = cluster.nodes.find(({ id }) => id === 'n1')!.address;
  const fulcrum = cliIn(await workFolder(t));
  const members = (...args: readonly string[]): Promise<Finished> => fulcrum('members', '--nodes', n1, ...args);
  for (const { id, http } of cluster.nodes)
    if (LOST.includes(id)) await until(async () => /may have lost data/.test(await said(`http://${http}/readyz`)));
  // A successful read fails the test. A slow machine may time out before the nodes refuse.
  const isRefused = async (): Promise<boolean> =>
    (await refusal(client.get('key/7', { timeoutMs: 1_000 }))).code === 'UNAVAILABLE';
  await until(isRefused);

  const cost = await members('--accept-loss');
  t.regex(cost.out, /100 % of the keys are unavailable: n2, n3 are not voting/);
  t.regex(cost.out, /To accept the loss: npx fulcrum members --accept-loss n2,n3/);
  t.deepEqual(JSON.parse((await members('--accept-loss', '--json')).out), {
    accepted: false,
    lost: LOST,
    left: ['n1'],
    keysWithoutMajority: 1,
    keysWithoutCopy: 0,
  });
  await until(isRefused, 'a read is still refused after the dry run');
  t.regex(
    (await members('--accept-loss', 'n2')).err,
    /these nodes are unreachable or not voting: n3. Wait for them to recover, or declare them lost too/,
  );

  const accepted = await members('--accept-loss', LOST.join());
  t.is(accepted.code, 0, accepted.err);
  t.regex(accepted.out, /The loss of n2, n3 is accepted: the cluster continues with the remaining nodes' data/);
  await areBack;
  for (const { key, value } of entries) t.is((await untilAnswered(() => client.get(key))).value, value, key);
  t.is((await client.put('after', 1, { level: 'ALL' })).receipt.acks, 3);
  t.regex((await members('--accept-loss')).out, /there is no loss to accept/);

  await cluster.kill('n1');
  t.is((await untilAnswered(() => client.get('key/7'))).value, 7, 'n2 and n3 have recovered the value');
});

test('the only node to survive a power failure can accept the loss of its peers', async (t) => {
  t.timeout(180_000);
  await using cluster = await startCluster();
  const client = await clientOf(t, cluster);
  await putAll(client, [{ key: 'kept', value: 1 }], 'ALL');
  for (const { id } of cluster.nodes) await cluster.kill(id);
  const isReady = cluster.restart('n1');
  isReady.catch(() => undefined);
  const fulcrum = cliIn(await workFolder(t));
  const members = (...args: string[]): Promise<Finished> => fulcrum('members', '--cluster', cluster.file, ...args);
  const admin = await cluster.admin();
  await until(async () => (await untilAnswered(() => admin.members())).nodes[0]!.state === 'voting');
  t.regex((await members()).out, /n1 +voting/);
  const backup = (): Promise<Finished> => fulcrum('backup', 'left', '--cluster', cluster.file, '--json');
  t.like(await backup(), { code: 3, err: '' }, 'without a majority a backup is refused, and does not crash');

  t.regex((await members('--accept-loss', 'n2')).err, /n3\. Wait for them to recover, or declare them lost too/);
  const accepted = await members('--accept-loss', LOST.join());
  t.is(accepted.code, 0, accepted.err);
  await isReady;
  t.is((await untilAnswered(() => client.get('kept'))).value, 1);
  t.like(await untilAnswered(() => client.page()), { items: [{ key: 'kept' }] });
  for await (const { key } of client.watch({ snapshot: true })) if (t.is(key, 'kept')) break;
  t.like(JSON.parse((await backup()).out), { keys: 1 }, 'the last copy can be backed up');

  for (const id of LOST) await cluster.replace(id);
  await cluster.kill('n1');
  t.is((await untilAnswered(() => client.get('kept'))).value, 1, 'n2 and n3 have recovered the value');
});
