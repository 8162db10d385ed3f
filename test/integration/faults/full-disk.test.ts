/** Nodes on small real file systems. The tests are skipped where this user may not mount one. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { flipBit, salvage } from '../../bin/salvage/salvage-fixture.js';
import { until } from '../../until.js';
import { untilAnswered } from '../calls/client-helpers.js';
import { cliIn } from '../cli/run-cli.js';
import {
  assertDiskFull,
  assertReadable,
  deleteAll,
  fillCluster,
  logOf,
  putBatch,
  readinessOf,
  untilRefusing,
  untilWritable,
  VALUE,
} from './full-disk-steps.js';
import { CAN_MOUNT, clusterOnDisks, MEBIBYTE } from './small-disk.js';

const withMounts = CAN_MOUNT ? test.serial : test.serial.skip;

withMounts('three full nodes refuse new data, serve reads and deletes, and resume without a restart', async (t) => {
  const { cluster, disks } = await clusterOnDisks(t, [40, 40, 40]);
  const pids = cluster.nodes.map(({ pid }) => pid);
  const client = await cluster.connect({ timeoutMs: 30_000 });
  const lease = await client.lock('lock', { ttlMs: 120_000 });
  const keys = await fillCluster(client, 'key');
  t.true(keys.length * 32 * 1024 > 12 * MEBIBYTE, `${keys.length} values fit`);
  // Keep the disks full, whatever the next checkpoint frees. Until a node measures its disk again, it may be about to
  // leave the full level. Its reserve file, of up to 5 MiB, counts as free.
  for (const [index, disk] of disks.entries())
    await until(async () => {
      await disk.fill(4 * MEBIBYTE);
      return (await readinessOf(cluster, index)).disk!.freeBytes <= 9 * MEBIBYTE;
    });
  await untilRefusing(cluster);

  await assertDiskFull(t, client.put('new', 1));
  await assertDiskFull(t, client.put('new', 1, { opId: 'put' }));
  await assertDiskFull(t, client.compareAndSet('new', 1, { expect: 'absent' }));
  await assertDiskFull(t, client.increment('new'));
  await assertDiskFull(t, client.atomic().delete(keys[0]!).put('new', 1).commit());
  t.false((await client.get('new')).found);
  t.regex(await logOf(cluster, 0), /"warn".*The disk is nearly full.*"error".*The disk is full/s);
  const status = await cliIn('.')('status', '--cluster', cluster.file);
  t.regex(status.out, /n3: the disk is full \(\d+ MiB of 40 MiB free, reserve 10 MiB\)/);
  const remote = await cliIn('.')('status', '--nodes', cluster.addresses[0]!, '--json');
  t.like(JSON.parse(remote.out), { nodes: [{ ready: true, disk: { capacityBytes: 40 * MEBIBYTE } }] });
  t.regex(await (await fetch(`http://${cluster.nodes[0]!.http}/metrics`)).text(), /^fulcrum_disk_full.* 1$/m);

  await lease.release();
  await client.delete(keys[0]!, { opId: 'delete' });
  await client.atomic().delete(keys[1]!).delete(keys[2]!).commit({ opId: 'transaction' });
  const isKept = (_: string, index: number): boolean => index % 10 >= 7;
  await deleteAll(
    client,
    keys.filter((key, index) => !isKept(key, index)),
  );
  await untilWritable(cluster, client);
  await assertReadable(t, client, keys.filter(isKept));
  await (await client.lock('lock')).release();
  t.deepEqual(
    cluster.nodes.map(({ running, pid }) => running && pid),
    pids,
  );
});

withMounts('a node survives a disk that another program fills, and starts on it', async (t) => {
  const { cluster, disks } = await clusterOnDisks(t, [64]);
  const disk = disks[0]!;
  const client = await cluster.connect({ timeoutMs: 30_000 });
  const { stored } = await putBatch(client, 'key');
  await disk.fill();
  stored.push(...(await fillCluster(client, 'late')));
  await client.delete(stored.pop()!);

  await cluster.kill('n1');
  await disk.fill();
  t.is(await disk.freeBytes(), 0);
  await cluster.restart('n1');
  await assertReadable(t, client, stored);
  await assertDiskFull(t, client.put('new', 1));
  await untilAnswered(() => client.delete(stored.pop()!));
  await disk.unfill();
  await untilWritable(cluster, client);
});

withMounts('a damaged node recovers on a disk that is more than half used, and keeps its last copies', async (t) => {
  const { cluster } = await clusterOnDisks(t, [48, 128, 128], { policy: 'PA/EL', diskReserveBytes: 10 * MEBIBYTE });
  const client = await cluster.connect({ level: 'ALL', timeoutMs: 30_000 });
  const keys: string[] = [];
  for (let batch = 0; batch < 44; batch += 1) keys.push(...(await putBatch(client, `key/${batch}`)).stored);
  t.is(keys.length * VALUE.length, 22 * MEBIBYTE);
  for (const id of ['n2', 'n3']) await cluster.kill(id);
  await untilAnswered(() => client.put('only on n1', VALUE, { level: 'ONE' }));
  await cluster.kill('n1');
  const { folder } = cluster.nodes[0]!;
  const manifest = readdirSync(join(folder, 'store')).find((name) => name.startsWith('MANIFEST'))!;
  flipBit(join(folder, 'store', manifest), 10);

  await Promise.all(cluster.nodes.map(({ id }) => cluster.restart(id)));
  await untilWritable(cluster, client);
  t.is((await readinessOf(cluster, 0)).disk!.reserveBytes, 10 * MEBIBYTE);
  await cluster.kill('n2');
  await assertReadable(t, client, keys);
  await cluster.kill('n1');
  const aside = readdirSync(folder).find((name) => name.startsWith('damaged-'))!;
  const { records } = await salvage(join(folder, aside));
  t.true(records.has('only on n1') && records.size < keys.length, `${records.size} records are left`);
});
