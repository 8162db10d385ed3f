/** Tests that each fault affects only the requested direction and can be healed. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { bandwidth, latency, resets } from '../../../chaos/faults/link-faults.js';
import { kill, pause } from '../../../chaos/faults/node-faults.js';
import { partition } from '../../../chaos/faults/partition.js';
import { startChaosCluster, type ChaosCluster, type Fault } from '../../../chaos/index.js';
import { probeLink } from '../../../chaos/faults/connectivity-probe.js';
import { loseDisk } from '../../../chaos/faults/disk-losses.js';
import { confirmed } from '../../../chaos/faults/fault.js';
import { waitUntil } from '../../../cluster/processes/wait.js';
import { FulcrumError } from '../../../src/core/errors.js';

const WAIT_MS = 30_000;

let shared: Promise<ChaosCluster> | undefined;
const clusterOfAll = (): Promise<ChaosCluster> => (shared ??= startChaosCluster({ nodes: 3 }));

test.after.always(async () => (await shared)?.stop());

async function healthyCluster(t: ExecutionContext): Promise<ChaosCluster> {
  const cluster = await clusterOfAll();
  t.teardown(() => cluster.heal());
  return cluster;
}

/** Asserts that the fault is active only between inject and heal, and that healing is idempotent. */
async function comesAndGoes(t: ExecutionContext, cluster: ChaosCluster, fault: Fault): Promise<void> {
  t.not(await fault.probe(), undefined, 'the fault is inactive before injection');
  await cluster.inject(fault);
  t.is(await fault.probe(), undefined);
  await fault.heal();
  t.not(await fault.probe(), undefined, 'the fault is inactive after healing');
  await fault.heal();
}

test.serial('after a disk loss, the node restarts empty and its peers detect the loss', async (t) => {
  const cluster = await healthyCluster(t);
  await (await cluster.connect()).put('kept', 'by the others', { level: 'ALL' });
  await comesAndGoes(t, cluster, loseDisk(cluster, 'n3'));
  const log = join(cluster.nodes[2]!.folder, 'node.log');
  t.true(
    await waitUntil(
      async () => (await readFile(log, 'utf8')).includes('last saw this node with a different disk'),
      WAIT_MS,
    ),
  );
  await t.throwsAsync(loseDisk(cluster, 'n9').inject(), { message: /no node "n9"\. The nodes are n1, n2, n3/ });
});

test.serial('a partition can be injected and healed', async (t) => {
  const cluster = await healthyCluster(t);
  await comesAndGoes(t, cluster, partition(cluster, 'n1 | n2 n3'));
});

test.serial('a one-way partition lets traffic through in the opposite direction', async (t) => {
  const cluster = await healthyCluster(t);
  await comesAndGoes(t, cluster, partition(cluster, 'n1 > n2'));
  await cluster.inject(partition(cluster, 'n1 > n2'));
  const isOneWay = async (): Promise<boolean> => {
    const there = await probeLink(cluster, 'n1', 'n2', { timeoutMs: 1_000 });
    const back = await probeLink(cluster, 'n2', 'n1', { timeoutMs: 1_000 });
    // On n1's connection, the initial frame from n2 arrives but the request from n1 is dropped.
    t.is(there.asked?.roundTripMs, undefined);
    // On n2's connection, the request reaches n1 but the response is dropped.
    t.is(back.asked?.firstFrameMs, undefined);
    return there.nodesAnswer && there.asked?.firstFrameMs !== undefined;
  };
  t.true(await waitUntil(isOneWay, WAIT_MS));
});

test.serial('clients can be cut off from one node alone', async (t) => {
  const cluster = await healthyCluster(t);
  await comesAndGoes(t, cluster, partition(cluster, 'clients | n1'));
});

test.serial('latency can be injected and healed in one direction', async (t) => {
  const cluster = await healthyCluster(t);
  await comesAndGoes(t, cluster, latency(cluster, { from: 'n1', to: 'n2', ms: 300, jitterMs: 50 }));
  const { attributes } = await only(cluster, latency(cluster, { from: 'n1', to: 'n2', ms: 300 }));
  t.deepEqual(attributes, { latency: 300, jitter: 0 });
});

test.serial('latency on a client link delays responses until it is healed', async (t) => {
  const cluster = await healthyCluster(t);
  await comesAndGoes(t, cluster, latency(cluster, { from: 'clients', to: '*', ms: 200 }));
  await cluster.inject(latency(cluster, { from: '*', to: 'clients', ms: 300 }));
  const client = await cluster.connect({ hedge: false });
  const startMs = performance.now();
  await client.put('key', 1);
  t.true(performance.now() - startMs >= 295);
});

test.serial('a bandwidth limit can be injected and healed', async (t) => {
  const cluster = await healthyCluster(t);
  await comesAndGoes(t, cluster, bandwidth(cluster, { from: 'n2', to: 'n3', kbPerSecond: 50 }));
});

test.serial('connection resets can be injected and healed', async (t) => {
  const cluster = await healthyCluster(t);
  await comesAndGoes(t, cluster, resets(cluster, { from: 'n3', to: 'n1' }));
});

test.serial('healing restarts a killed node and resumes a paused one', async (t) => {
  const cluster = await healthyCluster(t);
  await comesAndGoes(t, cluster, pause(cluster, 'n2'));
  await comesAndGoes(t, cluster, kill(cluster, 'n2'));
  t.true(cluster.nodes.every(({ running }) => running));
});

test.serial('combined faults can be healed independently', async (t) => {
  const cluster = await healthyCluster(t);
  const cut = partition(cluster, 'n1 > n2');
  const slow = latency(cluster, { from: 'n1', to: 'n2', ms: 100 });
  const other = latency(cluster, { from: 'n1', to: 'n2', ms: 50 });
  for (const fault of [cut, slow, other]) await cluster.inject(fault);
  t.is((await cluster.toxics()).length, 3);
  await slow.heal();
  t.deepEqual(
    (await cluster.toxics()).map(({ attributes }) => attributes),
    [{ timeout: 0 }, { latency: 50, jitter: 0 }],
  );
  t.is(await cut.probe(), undefined);
});

test.serial('a second partition replaces the first and keeps other faults', async (t) => {
  const cluster = await healthyCluster(t);
  await cluster.latency('n1', 'n2', 30);
  await cluster.partition('n1 | n2 n3');
  await cluster.partition('n1 > n2');
  const placed = (await cluster.toxics()).map(({ label, from, to }) => `${label} ${from} > ${to}`).sort();
  t.deepEqual(placed, ['latency n1 > n2', 'partition n1 > n2']);
  await cluster.latency('n1', 'n2', 0);
  t.deepEqual(
    (await cluster.toxics()).map(({ label }) => label),
    ['partition'],
  );
});

test.serial('one heal call recovers from a partition, a killed node and a paused node', async (t) => {
  const cluster = await healthyCluster(t);
  await cluster.partition('isolate n1');
  await cluster.kill('n2');
  await cluster.pause('n3');
  await cluster.heal();
  const client = await cluster.connect();
  t.is((await client.put('key', 'whole', { level: 'ALL' })).receipt.acks, 3);
});

test.serial('a node can be restarted while it is partitioned', async (t) => {
  const cluster = await healthyCluster(t);
  await cluster.partition('isolate n2');
  await cluster.kill('n2');
  await cluster.restart('n2');
  t.true(cluster.nodes[1]!.running);
});

test.serial('a fault whose effect cannot be observed is undone and reported as an error', async (t) => {
  const cluster = await healthyCluster(t);
  const cut = partition(cluster, 'n1 > n2');
  let healed = false;
  const without: Fault = {
    ...cut,
    probe: () => Promise.reject(new Error('the probe failed')),
    heal: async () => {
      healed = true;
      await cut.heal();
    },
  };
  await t.throwsAsync(confirmed(without), { message: 'the probe failed' });
  t.true(healed);
  t.deepEqual(await cluster.toxics(), []);
});

test.serial('invalid fault arguments are rejected before anything changes', async (t) => {
  const cluster = await healthyCluster(t);
  for (const wrong of [
    () => latency(cluster, { from: 'n1', to: 'n1', ms: 1 }),
    () => latency(cluster, { from: 'n1', to: 'n9', ms: 1 }),
    () => latency(cluster, { from: 'n1', to: 'n2', ms: -1 }),
    () => latency(cluster, { from: 'n1', to: 'n2', ms: 1, jitterMs: 2 }),
    () => bandwidth(cluster, { from: 'n1', to: 'n2', kbPerSecond: 0 }),
    () => resets(cluster, { from: 'n1', to: 'n2', share: 0 }),
    () => partition(cluster, 'n1'),
  ]) {
    t.is(t.throws(wrong, { instanceOf: FulcrumError }).code, 'INVALID_ARGUMENT');
  }
  await t.throwsAsync(cluster.partition('n1 | n9'), { code: 'INVALID_ARGUMENT' });
  t.deepEqual(await cluster.toxics(), []);
});

async function only(cluster: ChaosCluster, fault: Fault) {
  await cluster.inject(fault);
  const [toxic] = await cluster.toxics();
  return toxic!;
}
