import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import test, { type ExecutionContext } from 'ava';
import { startCluster, type LocalCluster } from '../../../cluster/index.js';
import { entriesIn, ENTRY_HEAD_BYTES, type LogEntry } from '../../../src/core/log/entry.js';
import { incarnationAt } from '../../../src/core/register/packed-numbers.js';
import { clientOf, sharedCluster } from '../shared-cluster.js';
import { Writer } from './writer.js';

const ACKNOWLEDGED_WRITES = 10_000;
/** Enough concurrency to fill batches. An unbatched write costs about ten times as much. */
const CALLERS = 256;

/** Starts a dedicated cluster, for tests that corrupt node files. */
async function start(t: ExecutionContext): Promise<LocalCluster> {
  const cluster = await startCluster({ nodes: 3, replicas: 3 });
  t.teardown(() => cluster.stop());
  return cluster;
}

async function restartAll(cluster: LocalCluster): Promise<void> {
  await Promise.all(cluster.nodes.map(({ id }) => cluster.restart(id)));
}

test.serial('10,000 writes acknowledged at QUORUM survive killing each node in turn', async (t) => {
  const cluster = await sharedCluster();
  const client = await clientOf(t, cluster);
  const writer = new Writer(client, 'kill-one/', 'QUORUM');
  const toKill = cluster.nodes.map(({ id }) => id);
  // Use fewer callers, so that a restarted node can catch up.
  const writing = writer.run(ACKNOWLEDGED_WRITES, CALLERS / 8, () => toKill.length > 0);
  for (; toKill.length > 0; toKill.shift()) {
    await cluster.kill(toKill[0]!);
    await cluster.restart(toKill[0]!);
  }
  await writing;
  t.true(writer.acknowledged.size >= ACKNOWLEDGED_WRITES);
  t.deepEqual(await writer.lost(client), []);
});

test.serial('writes acknowledged at QUORUM survive killing all nodes simultaneously', async (t) => {
  const cluster = await sharedCluster();
  const writer = new Writer(await clientOf(t, cluster), 'kill-all/', 'QUORUM');
  await writer.run(2_000, CALLERS);
  await Promise.all(cluster.nodes.map(({ id }) => cluster.kill(id)));
  await restartAll(cluster);
  t.deepEqual(await writer.lost(await clientOf(t, cluster)), []);
});

test.serial('writes acknowledged at ONE survive killing all nodes simultaneously', async (t) => {
  const cluster = await sharedCluster();
  const writer = new Writer(await clientOf(t, cluster), 'one/', 'ONE');
  await writer.run(500, CALLERS);
  await Promise.all(cluster.nodes.map(({ id }) => cluster.kill(id)));
  await restartAll(cluster);
  const reader = await clientOf(t, cluster);
  const keys = [...writer.acknowledged.keys()];
  const all = await reader.getMany(keys, { level: 'ALL', timeoutMs: 30_000 });
  t.deepEqual(
    all.filter((entry) => !entry.ok || entry.result.value !== writer.acknowledged.get(entry.key)).map(({ key }) => key),
    [],
  );
});

test.serial('a torn WAL entry on every node loses no acknowledged writes', async (t) => {
  const cluster = await start(t);
  const writer = new Writer(await cluster.connect(), 'torn/', 'QUORUM');
  await writer.run(1_000, CALLERS);
  await Promise.all(cluster.nodes.map(({ id }) => cluster.kill(id)));
  for (const { folder } of cluster.nodes) await tearNextWrite(folder);
  await restartAll(cluster);
  t.deepEqual(await writer.lost(await cluster.connect()), []);
});

test.serial('a node with a corrupt WAL recovers acknowledged writes from its peers', async (t) => {
  const cluster = await start(t);
  const writer = new Writer(await cluster.connect(), 'rot/', 'QUORUM');
  await writer.run(1_000, CALLERS);
  await Promise.all(cluster.nodes.map(({ id }) => cluster.kill(id)));
  await damageBeforeTheEnd(cluster.nodes[0]!.folder);
  await restartAll(cluster);
  t.deepEqual(await writer.lost(await cluster.connect()), []);
  t.regex(await readFile(join(cluster.nodes[0]!.folder, 'node.log'), 'utf8'), /entry \d+ of the log is wrong/);
});

/** Simulates a torn write by adding a partial entry after the last synced WAL entry. */
async function tearNextWrite(folder: string): Promise<void> {
  const { file, content, entries } = await logOf(folder);
  content.copy(content, entries.at(-1)!.end, 0, ENTRY_HEAD_BYTES);
  await writeFile(file, content);
}

/** Corrupts the second-to-last WAL entry, which no checkpoint covers yet. */
async function damageBeforeTheEnd(folder: string): Promise<void> {
  const { file, content, entries } = await logOf(folder);
  content[entries.at(-2)!.end - 1]! ^= 1;
  await writeFile(file, content);
}

/** Reads a node's write-ahead log, which must still fit in its first file. */
async function logOf(folder: string): Promise<{ file: string; content: Buffer; entries: LogEntry[] }> {
  const file = join(folder, 'log', '001.log');
  const content = await readFile(file);
  const entries = entriesIn(content, incarnationAt(content, 0), (bytes) => crc32(bytes));
  return { file, content, entries };
}
