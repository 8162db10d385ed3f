import { readdirSync, readFileSync } from 'node:fs';
import { cp, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { startCluster, type LocalCluster } from '../../cluster/index.js';
import { CURRENT, RECORDINGS } from './release.js';
import { CURSOR_SECRET, LARGE_VALUE, PAIR, VALUES, type Expected } from './stored-data.js';

const OPTIONS = { level: 'ALL', timeoutMs: 30_000, cursorSecret: CURSOR_SECRET } as const;

async function temporaryFolder(t: ExecutionContext): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'fulcrum-compatibility-'));
  t.teardown(() => rm(folder, { recursive: true, force: true }));
  return folder;
}

async function assertComplete(t: ExecutionContext, cluster: LocalCluster, expected: Expected): Promise<void> {
  const reader = await cluster.connect({ ...OPTIONS, token: expected.userToken });
  const { items } = await reader.page({ prefix: 'data/' });
  t.deepEqual(Object.fromEntries(items.map(({ key, value }) => [key, value])), VALUES);
  t.deepEqual(Object.fromEntries(items.map(({ key, version }) => [key, version])), expected.versions);
  t.is(expected.expiresAtMs, (await reader.get('data/expiring')).expiresAtMs);
  await t.throwsAsync(reader.put('data/null', 1), { code: 'PERMISSION_DENIED' });

  const root = await cluster.connect(OPTIONS);
  await root.compareAndSet('data/null', 1, { expect: expected.versions['data/null']! });
  await using lease = await root.lock('lock', { waitMs: 30_000 });
  t.true(lease.token > expected.lockToken);

  if (expected.commits === undefined) return;
  t.is((await root.get('large')).value, LARGE_VALUE);
  t.is((await root.increment('counter')).value, 6);
  const [first, second] = await root.snapshot(PAIR);
  t.true(first.found);
  t.is(first.value, second.value);
}

for (const release of readdirSync(RECORDINGS)) {
  const recording = join(RECORDINGS, release);
  const expected = JSON.parse(readFileSync(join(recording, 'expected.json'), 'utf8')) as Expected;

  test.serial(`data folders of ${release} open with all data, and its cursors and tokens still work`, async (t) => {
    const folder = await temporaryFolder(t);
    await cp(join(recording, 'folders'), folder, { recursive: true });
    await using cluster = await startCluster({ folder });
    const client = await cluster.connect(OPTIONS);
    t.is((await client.snapshot(PAIR))[0].value, expected.commits);
    t.is((await client.get('last-write')).value, true);
    for (const key of expected.idempotentKeys ?? []) t.is((await client.get(key)).value, key);
    await assertComplete(t, cluster, expected);
    const { items } = await client.page({ prefix: 'data/', cursor: expected.cursor });
    t.deepEqual(
      items.map(({ key }) => key),
      Object.keys(VALUES).slice(2),
    );
    t.is((await client.session({ token: expected.sessionToken }).get('data/overwritten')).value, 'second');
  });

  test.serial(`a backup of ${release} restores values, versions, expiry, users and locks`, async (t) => {
    const folder = await temporaryFolder(t);
    await CURRENT.run('restore', join(recording, 'backup'), '--cluster', join(folder, 'cluster.json'), '--nodes', '1');
    await using cluster = await startCluster({ folder });
    await assertComplete(t, cluster, expected);
    await t.notThrowsAsync((await cluster.connect(OPTIONS)).atomic().put('a', 1).put('b', 2).commit());
  });
}
