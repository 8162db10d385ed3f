/** Real nodes in three zones, under load. */
import { rm } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import test, { type ExecutionContext } from 'ava';
import { startCluster, type LocalCluster } from '../../../cluster/index.js';
import type { Client } from '../../../src/index.js';
import { putAll } from '../calls/client-helpers.js';
import { Load } from '../members/load.js';
import { until } from '../../until.js';
import { clientOf, sharedChaosCluster } from '../shared-cluster.js';

const ZONES = ['eu', 'us', 'ap'];
const BETWEEN_SCANS_MS = 300;
const PATIENT = { timeoutMs: 30_000, attemptTimeoutMs: 5_000 };
const ENTRIES = Array.from({ length: 300 }, (_, index) => ({ key: `lasting/${1_000 + index}`, value: index }));

const nodesIn = (cluster: LocalCluster, wanted: string) => cluster.nodes.filter(({ zone }) => zone === wanted);

async function killZone(cluster: LocalCluster, zone: string): Promise<void> {
  await Promise.all(nodesIn(cluster, zone).map(({ id }) => cluster.kill(id)));
}

async function assertScan(t: ExecutionContext, client: Client): Promise<void> {
  const found = [];
  for await (const { key, value } of client.scan({ prefix: 'lasting/' })) found.push({ key, value });
  t.deepEqual(found, ENTRIES);
}

async function assertNothingLost(t: ExecutionContext, client: Client, load: Load): Promise<void> {
  const acknowledged = [...(await load.end())];
  t.deepEqual(load.errors, []);
  t.deepEqual(await Promise.all(acknowledged.map(async ([key]) => [key, (await client.get(key)).value])), acknowledged);
  await assertScan(t, client);
}

test.serial(
  'a cluster migrates to zones while clients write, scan and watch, and then survives a zone outage',
  async (t) => {
    t.timeout(600_000);
    await using cluster = await startCluster({ nodes: 6 });
    const client = await cluster.connect(PATIENT);
    await putAll(client, ENTRIES);
    const load = new Load(client);
    const watched = new Map<string, unknown>();
    const watching = (async () => {
      for await (const change of client.watch({ prefix: 'load/' })) {
        watched.set(change.key, change.value);
      }
    })().catch((error: unknown) => load.errors.push(error));

    await load.advance();
    const adopting = cluster.changeZones(Object.fromEntries(cluster.nodes.map(({ id }, at) => [id, ZONES[at % 3]!])));
    for (let isDone = false; !isDone;) {
      await assertScan(t, client);
      isDone = await Promise.race([adopting.then(() => true), sleep(BETWEEN_SCANS_MS, false)]);
    }
    const { nodes } = await (await cluster.admin()).members();
    t.deepEqual(new Set(nodes.map(({ share }) => share.toFixed(2))), new Set(['0.50']));
    await load.advance();
    await killZone(cluster, 'us');
    await load.advance();
    const acknowledged = [...(await load.end())];
    await until(() => load.errors.length > 0 || acknowledged.every(([key, value]) => watched.get(key) === value));
    await assertNothingLost(t, client, load);
    await client.close();
    await watching;
  },
);

test.serial('a zone that is cut off from the other zones and the clients fails no call', async (t) => {
  t.timeout(400_000);
  const cluster = await sharedChaosCluster({ nodes: 9, zones: ZONES });
  const client = await clientOf(t, cluster, PATIENT);
  await putAll(client, ENTRIES);
  const load = new Load(client, 'cut off/');
  await load.advance();
  await cluster.partition('n1 n4 n7 | clients n2 n3 n5 n6 n8 n9');
  await load.advance();
  await assertNothingLost(t, client, load);
});

test.serial('losing a zone with its disks, and later another zone, fails no call and loses no write', async (t) => {
  t.timeout(400_000);
  const cluster = await sharedChaosCluster({ nodes: 9, zones: ZONES });
  const client = await clientOf(t, cluster, { ...PATIENT, zone: 'eu' });
  await putAll(client, ENTRIES);
  const load = new Load(client);
  await load.advance();
  await killZone(cluster, 'eu');
  await load.advance();
  await assertScan(t, client);
  const admin = await cluster.admin();
  await until(async () => {
    const { zones = [] } = await admin.members();
    return zones.flatMap(({ zone, survivesLoss }) => (survivesLoss ? [] : [zone])).join() === 'ap,us';
  }, 'the cluster reports that it needs both remaining zones');

  for (const { id, folder } of nodesIn(cluster, 'eu')) {
    await rm(folder, { recursive: true });
    await cluster.restart(id);
  }
  await load.advance();
  await killZone(cluster, 'us');
  await load.advance();
  await assertNothingLost(t, client, load);
});
