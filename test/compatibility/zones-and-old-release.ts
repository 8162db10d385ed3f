/** Checks that a release without zones fails with an error on a cluster that has them, and damages nothing. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { dirname, join } from 'node:path';
import { waitUntil } from '../../cluster/processes/wait.js';
import { readClusterFile, writeClusterFile } from '../../src/adapters/cluster-file/cluster-file.js';
import { CURRENT, type Release } from './release.js';

const UPGRADE = /Upgrade fulcrum-kv or fulcrum-client/;
const TIMEOUT_MS = 30_000;

export async function checkOldReleaseWithZones(old: Release, progress: (text: string) => void): Promise<void> {
  if (/^\s+zones /m.test((await old.run('--help')).stdout)) return;
  progress('adopting zones while an old SDK is connected');
  await using cluster = await CURRENT.startCluster({ nodes: 4 });
  const client = await cluster.connect({ timeoutMs: TIMEOUT_MS });
  const options = { nodes: cluster.addresses, timeoutMs: TIMEOUT_MS };
  await using connected = await old.connect(options);
  const keys = Array.from({ length: 50 }, (_, index) => `key/${index}`);
  for (const key of keys) await connected.put(key, key);
  let watchError: unknown;
  const watch = async (): Promise<void> => {
    for await (const change of connected.watch({ prefix: 'watched/' }))
      assert.fail(`received ${JSON.stringify(change)}`);
  };
  watch().catch((error: unknown) => (watchError = error));

  await cluster.changeZones({ n1: 'a', n2: 'a', n3: 'b', n4: 'c' });
  await using later = await old.connect(options);
  for (const oldClient of [connected, later]) {
    await assert.rejects(oldClient.get('key/1'), UPGRADE);
    await assert.rejects(oldClient.put('key/1', 'changed'), UPGRADE);
    for (const level of ['ONE', 'QUORUM'] as const)
      await assert.rejects(oldClient.page({ prefix: 'key/', level }), UPGRADE);
  }
  await waitUntil(() => client.put('watched/1', 1).then(() => watchError !== undefined), TIMEOUT_MS);
  assert.match(String(watchError), UPGRADE);

  progress('starting an old node on a folder with zones');
  // The rollback step of docs/operations/upgrade.md. Without it, the old node would stop at the store format, before the zones.
  await cluster.kill('n3');
  process.env['FULCRUM_WIRE_VERSION'] = '10';
  await cluster.restart('n3').finally(() => delete process.env['FULCRUM_WIRE_VERSION']);
  await cluster.kill('n3');
  const { topology } = (await readClusterFile(cluster.file))!;
  const nodes = topology.nodes.map(({ zone: _zone, ...node }) => node);
  const { file } = await writeClusterFile(join(dirname(cluster.file), 'without-zones.json'), { ...topology, nodes });
  const node = old.spawn('node', '--config', file, '--id', 'n3');
  let output = '';
  node.stderr.on('data', (chunk: Buffer) => (output += chunk.toString()));
  await once(node, 'close', { signal: AbortSignal.timeout(TIMEOUT_MS) }).finally(() => node.kill('SIGKILL'));
  assert.notEqual(node.exitCode, 0);
  assert.match(output, /seats/);
  await cluster.restart('n3');
  for (const key of keys) assert.equal((await client.get(key, { level: 'ALL' })).value, key);
}
