import test from 'ava';
import { startCluster } from '../../../cluster/index.js';
import { putAll } from '../calls/client-helpers.js';
import { Load } from '../members/load.js';
import { assertNothingLost, ENTRIES, killZone, nodesIn, PATIENT, ZONES } from './zone-load.js';

test('no call fails and no write is lost when both nodes of a zone are killed', async (t) => {
  t.timeout(600_000);
  await using cluster = await startCluster({ nodes: 6, zones: ZONES });
  t.is(nodesIn(cluster, 'us').length, 2);
  const client = await cluster.connect(PATIENT);
  await putAll(client, ENTRIES);
  const load = new Load(client);
  await load.advance();
  await killZone(cluster, 'us');
  await load.advance();
  await assertNothingLost(t, client, load);
});
