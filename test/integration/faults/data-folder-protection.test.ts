import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmod, readdir, readFile, stat, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import test from 'ava';
import { randomFreePorts } from '../../../cluster/processes/ports.js';
import { getJson } from '../../../cluster/processes/http-json.js';
import type { Topology } from '../../../src/core/cluster-file/topology.js';
import { clientOf, sharedCluster } from '../shared-cluster.js';
import { until } from '../../until.js';

const NODE_PROCESS = fileURLToPath(new URL('../../../src/bin/node-process.js', import.meta.url));

test.serial('editing the cluster file cannot replace a member', async (t) => {
  const cluster = await sharedCluster();
  const client = await clientOf(t, cluster);
  const topology = JSON.parse(await readFile(cluster.file, 'utf8')) as Topology;
  const [grpc = 0, http = 0] = await randomFreePorts(2);
  const fourth = { id: 'n4', address: `127.0.0.1:${grpc}`, http: `127.0.0.1:${http}`, folder: 'n4' };
  const file = join(dirname(cluster.file), 'edited.json');
  await writeFile(file, JSON.stringify({ ...topology, nodes: [...topology.nodes.slice(0, 2), fourth] }));

  const newcomer = spawn(process.execPath, [NODE_PROCESS, '--config', file, '--id', 'n4'], { stdio: 'ignore' });
  t.teardown(() => newcomer.kill('SIGKILL'));
  let reason = '';
  await until(async () => {
    const answer = (await getJson(fourth.http, '/readyz'))?.body as { reason?: string } | undefined;
    reason = answer?.reason ?? '';
    return /n1: .*n2: /.test(reason);
  });
  t.regex(reason, /^1 of 3 nodes reached.*cluster files differ: node n1 lists n1, n2, n3 with 3 replicas/);
  t.is(newcomer.exitCode, null, 'the new node keeps waiting for a matching cluster file');

  await cluster.kill('n2');
  const stale = spawn(process.execPath, [NODE_PROCESS, '--config', file, '--id', 'n2'], {
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  let said = '';
  stale.stderr.setEncoding('utf8').on('data', (text: string) => (said += text));
  const [code] = (await once(stale, 'close')) as [number];
  t.is(code, 11, said);
  t.regex(said, /belongs to a cluster with a node n3, which is missing from the cluster file. Nothing was changed/);
  await cluster.restart('n2');
  t.is((await client.put('all', 'are back', { level: 'ALL' })).receipt.acks, 3);
});

test.serial('cluster data is readable only by its owner, and a restart fixes loose permissions', async (t) => {
  const cluster = await sharedCluster();
  const folder = cluster.nodes[0]!.folder;
  const modes = async (): Promise<string[]> => {
    const inside = (await readdir(folder, { recursive: true })).map((name) => join(folder, name));
    const open = [];
    for (const path of [cluster.file, folder, ...inside]) {
      const found = await stat(path).catch(() => undefined);
      if (found !== undefined && (found.mode & 0o077) !== 0) open.push(`${path} ${found.mode.toString(8)}`);
    }
    return open;
  };
  t.deepEqual(await modes(), []);
  await cluster.kill('n1');
  for (const name of ['', 'identity.json', 'node.log', 'store']) await chmod(join(folder, name), 0o755);
  t.true((await modes()).length >= 4);
  await cluster.restart('n1');
  t.deepEqual(await modes(), []);
});
