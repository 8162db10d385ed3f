/** Writes the data folders and the backup that stored-data.test.ts opens. */
import { existsSync } from 'node:fs';
import { readdir, readFile, rm, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from '../../src/index.js';
import { until } from '../until.js';
import type { Release } from './release.js';

export const CURSOR_SECRET = 'fixture';

/**
 * The test data, sorted by key. Do not change it: the data folders saved from earlier releases contain these values.
 */
export const VALUES: Readonly<Record<string, unknown>> = {
  'data/bigint': 2n ** 62n,
  'data/bytes': Buffer.from([0, 1, 255]),
  'data/expiring': 'in fifty years',
  'data/map': new Map([[1, new Set(['a'])]]),
  'data/null': null,
  'data/object': { at: new Date(1_700_000_000_000), items: [{ price: 1.5 }, { price: -2 }] },
  'data/overwritten': 'second',
  'data/schlüssel': '鍵',
  'data/written-at-one': true,
};

/** Long enough for a value file. */
export const LARGE_VALUE = 'large '.repeat(200);
export const PAIR = ['pair/a', 'pair/b'] as const;

/** The results that the earlier release returned when its data was written, saved for the tests to compare against. */
export interface Expected {
  readonly versions: Readonly<Record<string, string>>;
  readonly expiresAtMs: unknown;
  readonly lockToken: number;
  readonly userToken: string;
  readonly sessionToken: string;
  /** A scan cursor positioned after the first two keys. */
  readonly cursor: string;
  /**
   * The final value of both keys of {@link PAIR}. Absent if the release has no transactions, counters or value files.
   */
  readonly commits?: number | undefined;
  /** Keys whose value is their name, and that were written with an `opId`. Recorded from 0.4.0 on. */
  readonly idempotentKeys?: readonly string[] | undefined;
}

const FIFTY_YEARS_MS = 50 * 365 * 86_400_000;
const BLOCK_BYTES = 4_096;
/** The states of these keys retain an outcome: one in the store, and one only in the write-ahead log. */
const IDEMPOTENT_KEYS = ['once/stored', 'once/logged'] as const;

function putOnce(client: Client, key: string): Promise<unknown> {
  return client.put(key, key, { opId: key });
}

export async function recordStoredData(release: Release, recording: string): Promise<void> {
  const folder = join(recording, 'folders');
  await writeCheckpointed(release, folder);
  const expected = await writeAndCrash(release, folder, join(recording, 'backup'));
  await writeFile(join(recording, 'expected.json'), `${JSON.stringify(expected, null, 2)}\n`);
  await trimFolders(folder);
}

/** Writes data and changes the membership, then stops the cluster cleanly, which flushes the data to LevelDB. */
async function writeCheckpointed(release: Release, folder: string): Promise<void> {
  await using cluster = await release.startCluster({ folder, nodes: 3, replicas: 2 });
  await cluster.changeReplicas(3);
  const client = await cluster.connect({ level: 'ALL', timeoutMs: 30_000 });
  for (const [key, value] of Object.entries({ ...VALUES, 'data/overwritten': 'first', 'data/deleted': 1 })) {
    await client.put(key, value, key === 'data/expiring' ? { ttlMs: FIFTY_YEARS_MS } : {});
  }
  if (hasTransactions(client)) await client.increment('counter', 2);
  await putOnce(client, IDEMPOTENT_KEYS[0]);
}

/** Writes more data and a backup, then kills the nodes, which leaves the latest writes in the write-ahead log. */
async function writeAndCrash(release: Release, folder: string, backup: string): Promise<Expected> {
  await using cluster = await release.startCluster({ folder });
  const client = await cluster.connect({ level: 'ALL', timeoutMs: 30_000, cursorSecret: CURSOR_SECRET });
  const session = client.session();
  await session.put('data/overwritten', 'second');
  await client.put('data/written-at-one', true, { level: 'ONE' });
  await client.delete('data/deleted');
  const lease = await client.lock('lock');
  await lease.release();
  const versions: Record<string, string> = {};
  for await (const { key, version } of client.scan({ prefix: 'data/' })) versions[key] = version;
  const { expiresAtMs } = await client.get('data/expiring');
  const cursor = (await client.page({ prefix: 'data/', limit: 2 })).pagination.nextCursor!;
  const userToken = await (await cluster.admin()).addUser('reader', { read: ['data/'] });
  if (hasTransactions(client)) await writeValueFiles(client, cluster.nodes);
  const takeBackup = () => release.run('backup', backup, '--cluster', cluster.file, '--level', 'ALL');
  let commits: number | undefined;
  if (hasTransactions(client)) commits = await commitDuring(client, takeBackup);
  else await takeBackup();
  await putOnce(client, IDEMPOTENT_KEYS[1]);
  await client.put('last-write', true);
  await Promise.all(cluster.nodes.map(({ id }) => cluster.kill(id)));
  const tokens = { lockToken: lease.token, userToken, sessionToken: session.token };
  return { versions, expiresAtMs, ...tokens, cursor, commits, idempotentKeys: IDEMPOTENT_KEYS };
}

function hasTransactions(client: object): boolean {
  return 'atomic' in client;
}

async function writeValueFiles(client: Client, nodes: readonly { readonly folder: string }[]): Promise<void> {
  await client.put('large', LARGE_VALUE);
  for (const { folder } of nodes) await until(() => existsSync(join(folder, 'store', '000001.val')));
}

/** Commits until the backup ends, which gives the backup format 2. Returns the number of commits. */
async function commitDuring(client: Client, takeBackup: () => Promise<unknown>): Promise<number> {
  let commits = 0;
  const commit = async (): Promise<void> => {
    commits += 1;
    await client.atomic().put(PAIR[0], commits).put(PAIR[1], commits).commit();
  };
  await client.increment('counter', 3);
  await commit();
  const backup = takeBackup();
  while ((await Promise.race([backup, sleep(20, 'running')])) === 'running') await commit();
  return commits;
}

/** Removes machine-specific files and most of the preallocated zeros at the end of each log segment. */
export async function trimFolders(folder: string): Promise<void> {
  for (const name of await readdir(folder, { recursive: true })) {
    const path = join(folder, name);
    if (/\/(node\.log|LOG|LOG\.old|LOCK|reserve|run\.json|cluster\.secret)$/.test(path)) await rm(path);
    if (/\/log\/\d+\.log$/.test(path)) {
      const used = (await readFile(path)).findLastIndex((byte) => byte !== 0) + 1;
      // Keep one extra block after the last non-zero byte, because the final log entry may itself end in zeros.
      await truncate(path, (Math.ceil(used / BLOCK_BYTES) + 1) * BLOCK_BYTES);
    }
  }
}
