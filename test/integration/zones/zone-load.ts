/** Helpers for tests of real nodes in three zones, under load. */
import type { ExecutionContext } from 'ava';
import type { LocalCluster } from '../../../cluster/index.js';
import type { Client } from '../../../src/index.js';
import type { Load } from '../members/load.js';

export const ZONES = ['eu', 'us', 'ap'];
export const PATIENT = { timeoutMs: 30_000, attemptTimeoutMs: 5_000 };
export const ENTRIES = Array.from({ length: 300 }, (_, index) => ({ key: `lasting/${1_000 + index}`, value: index }));

export const nodesIn = (cluster: LocalCluster, wanted: string) => cluster.nodes.filter(({ zone }) => zone === wanted);

export async function killZone(cluster: LocalCluster, zone: string): Promise<void> {
  await Promise.all(nodesIn(cluster, zone).map(({ id }) => cluster.kill(id)));
}

export async function assertScan(t: ExecutionContext, client: Client): Promise<void> {
  const found = [];
  for await (const { key, value } of client.scan({ prefix: 'lasting/' })) found.push({ key, value });
  t.deepEqual(found, ENTRIES);
}

export async function assertNothingLost(t: ExecutionContext, client: Client, load: Load): Promise<void> {
  const acknowledged = [...(await load.end())];
  t.deepEqual(load.errors, []);
  t.deepEqual(await Promise.all(acknowledged.map(async ([key]) => [key, (await client.get(key)).value])), acknowledged);
  await assertScan(t, client);
}
