/** Half-open connections deliver no data and no error, so the client must detect them by timeout. */
import test from 'ava';
import { waitUntil } from '../../../cluster/processes/wait.js';
import { FulcrumError, type Client, type NodeMetrics } from '../../../src/index.js';
import { clientOf, sharedChaosCluster } from '../shared-cluster.js';

const WAIT_MS = 60_000;

function nodeOf(client: Client, node: string): NodeMetrics {
  return client.metrics().nodes.find((one) => one.node === node)!;
}

async function coordinatorOf(client: Client, key: string): Promise<string> {
  try {
    // Replicas do not forward writes at ONE, so the coordinator is the node that the client chose.
    return (await client.put(key, 'value', { level: 'ONE' })).receipt.coordinator;
  } catch (error) {
    if (error instanceof FulcrumError) return error.code;
    throw error;
  }
}

async function keyOf(client: Client, node: string): Promise<string> {
  for (let i = 0; i < 200; i += 1) if ((await coordinatorOf(client, `key-${i}`)) === node) return `key-${i}`;
  throw new Error(`none of 200 keys has ${node} as its primary`);
}

test.serial('the client detects a connection that drops traffic in either direction, and reconnects', async (t) => {
  const cluster = await sharedChaosCluster();
  const client = await clientOf(t, cluster);
  const key = await keyOf(client, 'n2');
  for (const cut of ['n2 | clients', 'n2 > clients', 'clients > n2']) {
    await cluster.partition(cut);
    t.true(await waitUntil(() => !nodeOf(client, 'n2').connected, WAIT_MS), `${cut}: noticed`);
    t.not(await coordinatorOf(client, key), 'n2', `${cut}: calls fail over`);
    t.true(await waitUntil(() => !nodeOf(client, 'n2').silent, WAIT_MS), `${cut}: the connection is dropped`);
    await cluster.heal();
    // test/client/nodes/heartbeat.test.ts checks the recovery time in virtual time.
    t.true(await waitUntil(async () => (await coordinatorOf(client, key)) === 'n2', WAIT_MS), `${cut}: used again`);
  }
});
