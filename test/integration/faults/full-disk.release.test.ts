/** The long forms of full-disk.test.ts. */
import { randomBytes } from 'node:crypto';
import { readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import test from 'ava';
import { until } from '../../until.js';
import { connectToNode, untilAnswered } from '../calls/client-helpers.js';
import { cliIn, workFolder } from '../cli/run-cli.js';
import {
  assertDiskFull,
  assertReadable,
  deleteAll,
  fillCluster,
  isNodeFull,
  putBatch,
  readinessOf,
  untilWritable,
  VALUE,
} from './full-disk-steps.js';
import { CAN_MOUNT, clusterOnDisks, MEBIBYTE, smallDisk } from './small-disk.js';

const withMounts = CAN_MOUNT ? test.serial : test.serial.skip;

withMounts('three full nodes of 150 MiB restart, and deleting a third of the data frees its space', async (t) => {
  const { cluster, disks } = await clusterOnDisks(t, [150, 150, 150]);
  const client = await cluster.connect({ timeoutMs: 30_000 });
  const keys = await fillCluster(client, 'key');
  t.log(`${(keys.length * VALUE.length) / MEBIBYTE} MiB of values fit`);
  t.true(keys.length * VALUE.length > 85 * MEBIBYTE);
  for (const disk of disks) await disk.fill(15 * MEBIBYTE);
  for (const { id } of cluster.nodes) await cluster.kill(id);
  await Promise.all(cluster.nodes.map(({ id }) => cluster.restart(id)));
  await deleteAll(
    client,
    keys.filter((_, index) => index % 3 === 0),
  );
  await untilWritable(cluster, client);
  await assertReadable(
    t,
    client,
    keys.filter((_, index) => index % 3 !== 0),
  );
});

withMounts('values that LevelDB holds itself fill a disk, and deleting them frees it', async (t) => {
  const { cluster } = await clusterOnDisks(t, [48]);
  const client = await cluster.connect({ timeoutMs: 30_000 });
  const keys: string[] = [];
  for (let batch = 0, isRefused = false; !isRefused; batch += 1) {
    const entries = Array.from({ length: 500 }, (_, at) => ({ key: `${at}/${batch}`, value: randomBytes(480) }));
    const results = await client.putMany(entries, { allSettled: true });
    keys.push(...results.filter(({ ok }) => ok).map(({ key }) => key));
    isRefused = results.some(({ ok }) => !ok);
  }
  const { pid } = cluster.nodes[0]!;
  await deleteAll(client, keys);
  await until(async () => (await readinessOf(cluster, 0)).disk!.freeBytes > 24 * MEBIBYTE);
  await untilWritable(cluster, client);
  t.like(cluster.nodes[0], { running: true, pid });
});

withMounts('writes bypass one full replica, which catches up once it has space', async (t) => {
  const { cluster, disks } = await clusterOnDisks(t, [200, 200, 100]);
  const { pid } = cluster.nodes[2]!;
  const client = await cluster.connect({ timeoutMs: 30_000 });
  await disks[2]!.fill(36 * MEBIBYTE);
  const keys: string[] = [];
  for (let batch = 0; batch < 100; batch += 1) keys.push(...(await putBatch(client, `key/${batch}`)).stored);
  t.is(keys.length, 1_600);
  t.true(await isNodeFull(cluster, 2));
  await assertDiskFull(t, client.put('new', 1, { level: 'ALL' }));
  const full = await connectToNode(t, cluster.addresses[2]!);
  await full.put('through the full node', 1);
  t.true((await full.get(keys.at(-1)!, { level: 'ONE' })).found);

  await disks[2]!.unfill();
  await until(async () => {
    const [first, , last] = await (await cluster.admin()).status();
    return last!.report?.keys === first!.report?.keys;
  });
  await untilWritable(cluster, client);
  t.like(cluster.nodes[2], { running: true, pid });
});

withMounts('adding nodes to a full cluster moves keys away and frees space', async (t) => {
  const { cluster } = await clusterOnDisks(t, [40, 40, 40]);
  const client = await cluster.connect({ timeoutMs: 30_000 });
  const keys = await fillCluster(client, 'key');
  await cluster.add();
  await cluster.add();
  await untilWritable(cluster, client);
  await assertReadable(t, client, keys);
});

withMounts('a node without any space waits instead of exiting, while it runs and when it starts', async (t) => {
  const { cluster, disks } = await clusterOnDisks(t, [64]);
  const [disk, { folder, pid }] = [disks[0]!, cluster.nodes[0]!];
  const client = await cluster.connect({ timeoutMs: 2_000 });
  const takeEverything = async (): Promise<void> => {
    await disk.fill();
    await rm(join(folder, 'reserve'), { force: true });
    await disk.fill();
  };
  const stored: string[] = [];
  for (let round = 0; round < 5; round += 1) {
    const writing = fillCluster(client, `round ${round}`);
    // Each round takes the space at another point of the checkpoints.
    await until(async () => (await disk.freeBytes()) < (48 - 3 * round) * MEBIBYTE);
    await takeEverything();
    await until(async () => (await takeEverything(), isNodeFull(cluster, 0)));
    await disk.unfill();
    await disk.fill(6 * MEBIBYTE);
    const keys = await writing;
    await disk.unfill();
    stored.push(...keys.splice(0, 1));
    await deleteAll(client, keys);
    await untilWritable(cluster, client);
    await until(async () => (await disk.freeBytes()) > 30 * MEBIBYTE);
  }
  t.like(cluster.nodes[0], { running: true, pid });

  await cluster.kill('n1');
  await takeEverything();
  const starting = cluster.restart('n1');
  await until(async () =>
    /waiting for free disk space/.test((await readinessOf(cluster, 0).catch(() => undefined))?.reason ?? ''),
  );
  await disk.unfill();
  await starting;
  await untilAnswered(() => client.put('new', 1));
  await assertReadable(t, client, stored);
});

withMounts('a full cluster can be backed up, and a restore that does not fit leaves only its marker', async (t) => {
  const { cluster } = await clusterOnDisks(t, [64]);
  await fillCluster(await cluster.connect({ timeoutMs: 30_000 }), 'key');
  const backup = join(await workFolder(t), 'backup');
  const taken = await cliIn('.')('backup', backup, '--cluster', cluster.file);
  t.is(taken.code, 0, taken.err);
  const target = await smallDisk(t, 16);
  const file = join(target.root, 'cluster.json');
  await cluster.stop();
  await writeFile(file, JSON.stringify({ ...JSON.parse(await readFile(cluster.file, 'utf8')), name: 'restored' }));
  const restored = await cliIn('.')('restore', backup, '--cluster', file);
  t.not(restored.code, 0);
  t.regex(restored.err, /the disk is full|no space left on device/i);
  t.deepEqual((await readdir(target.root, { recursive: true })).sort(), [
    'cluster.json',
    'n1',
    'n1/.gitignore',
    'n1/identity.json',
  ]);
});
