/** Zone outages with three nodes in each zone. */
import { rm } from 'node:fs/promises';
import test from 'ava';
import { until } from '../../until.js';
import { putAll } from '../calls/client-helpers.js';
import { Load } from '../members/load.js';
import { clientOf, sharedChaosCluster } from '../shared-cluster.js';
import { assertNothingLost, assertScan, ENTRIES, killZone, nodesIn, PATIENT, ZONES } from './zone-load.js';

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
