/** Writes the data folders that first-release-data.test.ts opens. Release ecadb32 has no users, locks or backups. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { CURRENT, type Release } from './release.js';
import { FIFTY_YEARS_MS, trimFolders, VALUES, type Expected } from './stored-data.js';

export const FIRST_RELEASE_DATA = join(CURRENT.folder, 'test', 'fixtures', 'data-ecadb32');

type Results = Pick<Expected, 'versions' | 'sessionToken'>;

export interface FirstReleaseExpected extends Results {
  /** Bounds of the expiry time of `data/expiring`, which the SDK of ecadb32 does not report. */
  readonly expiry: { readonly earliestMs: number; readonly latestMs: number };
}

const OPTIONS = { level: 'ALL', timeoutMs: 30_000 } as const;

export async function recordFirstReleaseData(release: Release): Promise<void> {
  const folder = join(FIRST_RELEASE_DATA, 'folders');
  const earliestMs = Date.now() + FIFTY_YEARS_MS;
  await writeAndStop(release, folder);
  const expiry = { earliestMs, latestMs: Date.now() + FIFTY_YEARS_MS };
  const expected: FirstReleaseExpected = { ...(await writeAndCrash(release, folder)), expiry };
  await writeFile(join(FIRST_RELEASE_DATA, 'expected.json'), `${JSON.stringify(expected, null, 2)}\n`);
  await trimFolders(folder);
}

/** The next start moves these writes into LevelDB's tables. */
async function writeAndStop(release: Release, folder: string): Promise<void> {
  await using cluster = await release.startCluster({ folder, nodes: 3 });
  const client = await cluster.connect(OPTIONS);
  for (const [key, value] of Object.entries({ ...VALUES, 'data/overwritten': 'first', 'data/deleted': 1 })) {
    await client.put(key, value, key === 'data/expiring' ? { ttlMs: FIFTY_YEARS_MS } : { opId: key });
  }
}

/** Kills the nodes, which leaves the latest writes in LevelDB's log. */
async function writeAndCrash(release: Release, folder: string): Promise<Results> {
  await using cluster = await release.startCluster({ folder });
  const client = await cluster.connect(OPTIONS);
  const session = client.session();
  await session.put('data/overwritten', 'second');
  await client.put('data/written-at-one', true, { level: 'ONE' });
  await client.delete('data/deleted');
  const versions: Record<string, string> = {};
  for await (const { key, version } of client.scan({ prefix: 'data/' })) versions[key] = version;
  await Promise.all(cluster.nodes.map(({ id }) => cluster.kill(id)));
  return { versions, sessionToken: session.token };
}
