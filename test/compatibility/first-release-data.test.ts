/** The full-stop upgrade: data folders in store format 2, written by a real build of release ecadb32. */
import { cp, mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { startCluster } from '../../cluster/index.js';
import { CURRENT } from './release.js';
import { VALUES, type Expected } from './stored-data.js';

const FIXTURE = join(CURRENT.folder, 'test', 'fixtures', 'data-ecadb32');

interface FirstReleaseExpected extends Pick<Expected, 'versions' | 'sessionToken'> {
  /** Bounds of the expiry time of `data/expiring`, which the SDK of ecadb32 does not report. */
  readonly expiry: { readonly earliestMs: number; readonly latestMs: number };
}

test('data folders of ecadb32 open with all data, also after a crash of the upgraded nodes', async (t) => {
  const folder = await mkdtemp(join(tmpdir(), 'fulcrum-compatibility-'));
  t.teardown(() => rm(folder, { recursive: true, force: true }));
  await cp(join(FIXTURE, 'folders'), folder, { recursive: true });
  const expected = JSON.parse(await readFile(join(FIXTURE, 'expected.json'), 'utf8')) as FirstReleaseExpected;
  const versions = { ...expected.versions };

  for (const start of ['first start', 'after a crash']) {
    await using cluster = await startCluster({ folder });
    const client = await cluster.connect({ level: 'ALL', timeoutMs: 30_000 });
    const { items } = await client.page({ prefix: 'data/' });
    t.deepEqual(Object.fromEntries(items.map(({ key, value }) => [key, value])), VALUES, start);
    t.deepEqual(Object.fromEntries(items.map(({ key, version }) => [key, version])), versions, start);
    t.like(await client.snapshot(['data/overwritten']), [{ value: 'second' }]);
    const expiresAtMs = Number((await client.get('data/expiring')).expiresAtMs);
    t.true(expiresAtMs >= expected.expiry.earliestMs && expiresAtMs <= expected.expiry.latestMs, start);
    t.is((await client.session({ token: expected.sessionToken }).get('data/overwritten')).value, 'second', start);
    const { version } = await client.compareAndSet('data/null', null, { expect: versions['data/null']! });
    versions['data/null'] = version;
    await Promise.all(cluster.nodes.map(({ id }) => cluster.kill(id)));
  }
});
