/** The procedures of docs/operations/recovery.md for damage to the last copy, with real nodes. */
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { startCluster, type LocalCluster } from '../../../cluster/index.js';
import { withStartingNodes } from '../../../cluster/processes/start-nodes.js';
import { until } from '../../until.js';
import { openedNodeStore } from '../../adapters/disk/opened-node-store.js';
import { filesOf } from '../../adapters/disk/start-fixture.js';
import { dataFiles, flipBit } from '../../bin/salvage/salvage-fixture.js';
import { putAll } from '../calls/client-helpers.js';
import { cliIn, RunningCli, workFolder, type Finished } from '../cli/run-cli.js';

const ENTRIES = Array.from({ length: 300 }, (_, index) => ({ key: `key/${1000 + index}`, value: index }));

/** Stops a cluster whose nodes hold the entries in one table each. */
async function stoppedCluster(
  t: ExecutionContext,
  root: string,
  nodes: number,
  replicas: number,
): Promise<LocalCluster> {
  const cluster = await startCluster({ folder: join(root, 'old'), nodes, replicas });
  t.teardown(() => cluster.stop());
  await putAll(await cluster.connect(), ENTRIES, 'ALL');
  const running = await cliIn(root)('salvage', 'old/n1', '--to', 'early');
  t.deepEqual([running.code, existsSync(join(root, 'early'))], [3, false]);
  t.regex(running.err, /still running. Nothing was changed. Stop the node first/);
  await cluster.stop();
  for (const { folder } of cluster.nodes) await (await openedNodeStore(folder)).close();
  return cluster;
}

function startNode(t: ExecutionContext, root: string, id: string): RunningCli {
  const node = new RunningCli(root, ['node', '--config', 'old/cluster.json', '--id', id]);
  t.teardown(async () => {
    node.child.kill('SIGKILL');
    await node.finished;
  });
  return node;
}

/** Runs the first command that a message recommends. */
function follow(root: string, message: string, command: string) {
  const [, words] = new RegExp(`npx fulcrum (${command} [^\\n"]+)`).exec(message)!;
  return cliIn(root)(...words!.split(' '));
}

function storedFiles(folder: string): object {
  return [
    filesOf(join(folder, 'store')),
    filesOf(join(folder, 'log')),
    readdirSync(folder).some((name) => name.startsWith('damaged-')),
  ];
}

async function restoredEntries(root: string, advice: string): Promise<unknown[]> {
  const { code, err } = await follow(root, advice, 'restore');
  if (code !== 0) throw new Error(err);
  await using cluster = await startCluster({ folder: join(root, 'restored') });
  const entries: unknown[] = [];
  for await (const { key, value } of (await cluster.connect()).scan({ level: 'ALL' })) entries.push({ key, value });
  return entries;
}

test('two damaged nodes of three keep their stores, and their advice restores every key', async (t) => {
  const root = await workFolder(t);
  const { nodes } = await stoppedCluster(t, root, 3, 3);
  for (const { folder } of nodes.slice(0, 2)) {
    const table = dataFiles(folder).findLast((file) => file.endsWith('.ldb'))!;
    flipBit(table, Math.floor(readFileSync(table).length * (folder.endsWith('n1') ? 0.5 : 0.8)));
  }
  const before = nodes.slice(0, 2).map(({ folder }) => storedFiles(folder));
  const started = nodes.map(({ id }) => startNode(t, root, id));
  for (const node of started.slice(0, 2)) await node.waitForOutput(/may hold the last copy.*Start n\d, n3\. If/);
  const timeout = { exit: undefined, message: 'Node n3 was not ready.' };
  await until(async () =>
    /n1 is not ready either: .*npx fulcrum salvage/.test((await withStartingNodes(timeout, nodes)).message),
  );
  for (const { child } of started) child.kill('SIGTERM');
  const [{ code, err }] = (await Promise.all(started.map(({ finished }) => finished))) as [Finished];
  t.is(code, 3);
  t.deepEqual(
    nodes.slice(0, 2).map(({ folder }) => storedFiles(folder)),
    before,
  );

  const salvaged = await follow(root, err, 'salvage');
  t.is(salvaged.code, 0, salvaged.out + salvaged.err);
  t.regex(salvaged.out, /n1.store.\d+\.ldb: blocks of records are unreadable, from "key/);
  t.deepEqual(await restoredEntries(root, salvaged.out), ENTRIES);
});

test('with one replica, a node whose log ends before its checkpoint keeps its store, which is salvaged', async (t) => {
  const root = await workFolder(t);
  const { nodes, file } = await stoppedCluster(t, root, 2, 1);
  const { folder } = nodes[0]!;
  writeFileSync(join(folder, 'log', '001.log'), Buffer.alloc(4_096));
  // The stored membership counts, because a cluster file may be out of date.
  writeFileSync(file, readFileSync(file, 'utf8').replace('"replicas": 1', '"replicas": 2'));
  const before = storedFiles(folder);
  const { code, err } = await startNode(t, root, 'n1').finished;
  t.is(code, 3);
  t.regex(err, /the log ends before its entry.*No other node has a copy of its keys/);
  t.deepEqual(storedFiles(folder), before);

  const salvaged = await follow(root, err, 'salvage');
  t.is(salvaged.code, 1);
  t.regex(salvaged.out, /n1.log: entries are damaged or missing, from position \d+ to the end/);
  const listed = readFileSync(join(root, 'salvaged', 'salvage.ndjson'), 'utf8').split('"outdated"').length - 1;
  t.true(listed > 0 && listed < ENTRIES.length, 'only the keys of n1 are listed');
  t.deepEqual(await restoredEntries(root, salvaged.out), ENTRIES);
});
