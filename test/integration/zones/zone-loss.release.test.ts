import { setTimeout as sleep } from 'node:timers/promises';
import test from 'ava';
import { startCluster } from '../../../cluster/index.js';
import { until } from '../../until.js';
import { putAll } from '../calls/client-helpers.js';
import { Load } from '../members/load.js';
import { assertNothingLost, assertScan, ENTRIES, killZone, PATIENT, ZONES } from './zone-load.js';

const BETWEEN_SCANS_MS = 300;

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
