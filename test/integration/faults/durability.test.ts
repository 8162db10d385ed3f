import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import test from 'ava';
import { type LocalCluster } from '../../../cluster/index.js';
import { entriesIn, ENTRY_HEAD_BYTES, type LogEntry } from '../../../src/core/log/entry.js';
import { incarnationAt } from '../../../src/core/register/packed-numbers.js';
import type { Entry, GetResult } from '../../../src/index.js';
import { clientOf, sharedCluster } from '../shared-cluster.js';
import { Writer } from './writer.js';
import { restoreStore, saveStore } from './store-copy.js';
import { connectToEachNode, untilAnswered } from '../calls/client-helpers.js';

/** Enough concurrency to fill batches. An unbatched write costs about ten times as much. */
const CALLERS = 256;

async function restartAll(cluster: LocalCluster): Promise<void> {
  await Promise.all(cluster.nodes.map(({ id }) => cluster.restart(id)));
}

// This test must be the first on the shared cluster, because it edits the first WAL file.
test.serial('writes acknowledged at QUORUM survive killing all nodes, with a torn WAL entry on each', async (t) => {
  const cluster = await sharedCluster();
  const writer = new Writer(await clientOf(t, cluster), 'torn/', 'QUORUM');
  await writer.run(1_000, CALLERS);
  await Promise.all(cluster.nodes.map(({ id }) => cluster.kill(id)));
  for (const { folder } of cluster.nodes) await tearNextWrite(folder);
  await restartAll(cluster);
  t.deepEqual(await writer.lost(await clientOf(t, cluster)), []);
});

test.serial('writes acknowledged at QUORUM survive killing each node in turn', async (t) => {
  const cluster = await sharedCluster();
  const client = await clientOf(t, cluster);
  const writer = new Writer(client, 'kill-one/', 'QUORUM');
  for (const { id } of cluster.nodes) {
    const before = writer.acknowledged.size;
    let isBack = false;
    const writing = writer.run(before + 600, CALLERS / 8, () => !isBack);
    // One more caller returns after a third of the writes, so the kill meets writes in flight at any machine speed.
    await writer.run(before + 200, 1);
    await cluster.kill(id);
    await cluster.restart(id);
    isBack = true;
    await writing;
  }
  t.deepEqual(await writer.lost(client), []);
});

test.serial('writes acknowledged at ONE survive killing all nodes simultaneously', async (t) => {
  const cluster = await sharedCluster();
  const writer = new Writer(await clientOf(t, cluster), 'one/', 'ONE');
  await writer.run(500, CALLERS);
  await Promise.all(cluster.nodes.map(({ id }) => cluster.kill(id)));
  await restartAll(cluster);
  const keys = [...writer.acknowledged.keys()];
  const isWritten = ({ key, result }: Entry<GetResult>): boolean => result?.value === writer.acknowledged.get(key);
  // Read each node's own copy. Such reads need no peer, so a node that suspects a slow peer still answers them.
  const found = new Set<string>();
  for (const reader of await connectToEachNode(t, cluster)) {
    const missing = keys.filter((key) => !found.has(key));
    for (const entry of await reader.getMany(missing, { level: 'ONE', allowStale: true, timeoutMs: 30_000 })) {
      if (!entry.ok) throw entry.error;
      if (isWritten(entry)) found.add(entry.key);
    }
  }
  t.deepEqual(
    keys.filter((key) => !found.has(key)),
    [],
  );
  // A read at ALL returns the write, even if only one node has it. It is refused while a node suspects a peer.
  const all = await (await clientOf(t, cluster)).getMany(keys, { level: 'ALL', timeoutMs: 30_000, allSettled: true });
  t.deepEqual(
    all.filter((entry) => !isWritten(entry) && entry.error?.code !== 'UNAVAILABLE'),
    [],
  );
});

test.serial('a node with a corrupt WAL recovers acknowledged writes from its peers', async (t) => {
  const cluster = await sharedCluster({}, 'corrupt WAL');
  const client = await clientOf(t, cluster);
  const writer = new Writer(client, 'rot/', 'QUORUM');
  await saveStore(cluster, 'n1');
  // Writes at ALL add at least two entries to the WAL of n1, even if it lags behind the later writes.
  for (const key of ['first', 'second']) await untilAnswered(() => client.put(key, 1, { level: 'ALL' }));
  await writer.run(1_000, CALLERS);
  await Promise.all(cluster.nodes.map(({ id }) => cluster.kill(id)));
  await restoreStore(cluster.nodes[0]!.folder);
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
