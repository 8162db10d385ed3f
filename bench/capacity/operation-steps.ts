/** The capacity steps that time routine operations, each on its own copy of the filled cluster. */
import { existsSync } from 'node:fs';
import { rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { startChaosCluster } from '../../chaos/index.js';
import { startCluster, type LocalCluster } from '../../cluster/index.js';
import { readinessAt } from '../../cluster/processes/readiness.js';
import { waitUntil } from '../../cluster/processes/wait.js';
import type { Client } from '../../src/index.js';
import { runCommand, startCommand } from '../command-process.js';
import { IncompressibleValues, scatteredKey } from '../load/random-data.js';
import { copyCluster } from './data-folder.js';
import { awaitTrees, BULK, checkedGet, forEachIndex, underLoad } from './load.js';
import { withPeakMemory } from './node-usage.js';
import { secondsOf, type Figure, type StepContext } from '../load/capacity-step.js';

const REBALANCE_SECONDS_MAX = 600;
const LINK_KB_PER_SECOND = 125;
const MISSED_VALUES = 3;
const MISSED_VALUE_BYTES = 1_000_000;
const CHECKED_KEYS = 1_000;

export function restart(context: StepContext): Promise<void> {
  const figure = { name: 'seconds from kill -9 to voting', atMost: 15 };
  return timeUnderLoad(context, copyOf(context), figure, async (cluster, client) => {
    await cluster.kill('n1');
    await cluster.restart('n1');
    await awaitAllVoting(client);
  });
}

export function addNode(context: StepContext): Promise<void> {
  const figure = { name: 'seconds to add a node', atMost: REBALANCE_SECONDS_MAX };
  return timeUnderLoad(context, copyOf(context), figure, (cluster) => cluster.add());
}

export function lostDisk(context: StepContext): Promise<void> {
  const figure = { name: 'seconds to recover a lost disk', atMost: REBALANCE_SECONDS_MAX };
  return timeUnderLoad(context, copyOf(context), figure, async (cluster, client) => {
    await cluster.replace('n3');
    await awaitAllVoting(client);
  });
}

export async function backup(context: StepContext): Promise<void> {
  const unfinished = join(context.scratch, 'backup');
  await timeUnderLoad(context, copyOf(context), { name: 'seconds to back up' }, (cluster) =>
    runCommand('backup', unfinished, '--cluster', cluster.file),
  );
  await rename(unfinished, context.backup);
}

export async function restore(context: StepContext): Promise<void> {
  const { keys, valueBytes, scratch, report } = context;
  if (!existsSync(context.backup)) await backup(context);
  const folder = join(scratch, 'restored');
  const command = startCommand('restore', context.backup, '--cluster', folder);
  await withPeakMemory({ nodes: [command] }, report, async () =>
    report({ name: 'seconds to restore three nodes', value: await secondsOf(() => command.ended) }),
  );
  const beganMs = performance.now();
  await using cluster = await startCluster({ folder });
  await withPeakMemory(cluster, report, async () => {
    await awaitTrees(cluster);
    report({ name: 'seconds to start the restored cluster', value: (performance.now() - beganMs) / 1_000 });
    const client = await cluster.connect();
    const check = (at: number): Promise<void> =>
      checkedGet(client, Math.floor((at * keys) / CHECKED_KEYS), valueBytes, BULK);
    await forEachIndex(CHECKED_KEYS, check, { valueBytes });
    for (const { report: node } of await (await cluster.admin()).status())
      if ((node?.keys ?? 0) < keys) throw new Error(`A restored node has only ${node?.keys} keys.`);
  });
}

export async function slowLink(context: StepContext): Promise<void> {
  await using cluster = await startChaosCluster({ folder: copyOf(context) });
  await awaitTrees(cluster);
  const [client, values] = [await cluster.connect(), new IncompressibleValues(MISSED_VALUE_BYTES, context.seed)];
  for (const from of ['n1', 'n2']) await cluster.bandwidth(from, 'n3', LINK_KB_PER_SECOND);
  await cluster.kill('n3');
  await forEachIndex(MISSED_VALUES, (index) => client.put(`missed-${index}`, values.next(), BULK));
  await cluster.restart('n3');
  const isReady = async (): Promise<boolean> => (await readinessAt(cluster.nodes[2]!.http))?.ready === true;
  const value = await secondsOf(() => waitUntil(isReady, Infinity));
  context.report({ name: `seconds to catch up at ${LINK_KB_PER_SECOND} KB/s`, value, atMost: 150 });
}

/** Restores the keys to six nodes in three zones, which is faster than inserting them again. */
export async function lostZone(context: StepContext): Promise<void> {
  if (!existsSync(context.backup)) await backup(context);
  const folder = join(context.scratch, 'zoned');
  const empty = await startCluster({ nodes: 6, zones: ['a', 'b', 'c'], folder });
  await empty.stop();
  for (const node of empty.nodes) await rm(node.folder, { recursive: true });
  await runCommand('restore', context.backup, '--cluster', empty.file);
  const figure = { name: 'seconds to remove a lost zone', atMost: REBALANCE_SECONDS_MAX };
  await timeUnderLoad(context, folder, figure, async (cluster) => {
    await cluster.kill('c');
    for (const { id, zone } of cluster.nodes) if (zone === 'c') await cluster.remove(id);
  });
}

function copyOf({ data, scratch }: StepContext): string {
  return copyCluster(data, join(scratch, 'copy'));
}

async function timeUnderLoad(
  context: StepContext,
  folder: string,
  figure: Omit<Figure, 'value'>,
  operation: (cluster: LocalCluster, client: Client) => Promise<unknown>,
): Promise<void> {
  await using cluster = await startCluster({ folder });
  await awaitTrees(cluster);
  const client = await cluster.connect();
  const timed = async (): Promise<void> =>
    context.report({ ...figure, value: await secondsOf(() => operation(cluster, client)) });
  await withPeakMemory(cluster, context.report, () => underLoad(client, context, timed));
}

/** A read at ALL succeeds only if every replica votes. */
async function awaitAllVoting(client: Client): Promise<void> {
  await waitUntil(
    () =>
      client.get(scatteredKey(0), { level: 'ALL' }).then(
        ({ found }) => found,
        () => false,
      ),
    Infinity,
  );
}
