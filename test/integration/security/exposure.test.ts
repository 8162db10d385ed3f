import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import test from 'ava';
import { startCluster } from '../../../cluster/index.js';
import { randomFreePorts } from '../../../cluster/processes/ports.js';
import { isNodeExposed } from '../../../src/bin/node-process/exposure.js';
import type { NodeTopology, Topology } from '../../../src/core/cluster-file/topology.js';
import { RawRedis, replyText } from '../../edge/redis/raw-redis.js';
import { Authority, certificateFolder } from '../edge/certificates.js';
import { until } from '../../until.js';

/** Resolves to 127.0.0.1, but `isLoopback` does not know this spelling, so the test opens no port to other machines. */
const SEEMINGLY_REMOTE = '127.1';

test('any non-loopback listener marks a node as exposed, and a Redis endpoint exposes the other nodes too', (t) => {
  const exposed = (first: Partial<NodeTopology>, insecure = false): string[] => {
    const local = { address: '127.0.0.1:1', http: 'localhost:2' };
    const nodes = [
      { id: 'n1', ...local, ...first },
      { id: 'n2', ...local },
    ];
    return ['n1', 'n2'].filter((id) => isNodeExposed({ nodes, insecure } as unknown as Topology, id));
  };
  t.deepEqual(exposed({ redis: '[::1]:3' }), []);
  t.deepEqual(exposed({ address: '10.0.0.1:1' }), ['n1']);
  t.deepEqual(exposed({ http: '0.0.0.0:2' }), ['n1']);
  t.deepEqual(exposed({ listen: '0.0.0.0' }), ['n1']);
  t.deepEqual(exposed({ redis: '0.0.0.0:3' }), ['n1', 'n2']);
  t.deepEqual(exposed({ redis: '10.0.0.1:3', listen: '127.0.0.1' }), []);
  t.deepEqual(exposed({ redis: '0.0.0.0:3' }, true), []);
});

test('a cluster without users starts with an exposed Redis port, and refuses anonymous commands', async (t) => {
  t.timeout(180_000);
  const files = await certificateFolder(await Authority.make('ours'), ['n1', 'n2', 'n3']);
  t.teardown(() => files.remove());
  await using cluster = await startCluster({ tls: files.tls });
  const [port] = await randomFreePorts(1);
  const topology = JSON.parse(await readFile(cluster.file, 'utf8')) as Topology;
  const nodes = topology.nodes.map((node) =>
    node.id === 'n1' ? { ...node, redis: `${SEEMINGLY_REMOTE}:${port}` } : node,
  );
  await writeFile(cluster.file, JSON.stringify({ ...topology, nodes }));
  for (const id of ['n3', 'n2', 'n1']) {
    await cluster.kill(id);
    await cluster.restart(id);
  }
  const log = join(cluster.nodes[0]!.folder, 'node.log');
  await until(async () => (await readFile(log, 'utf8')).includes('Redis endpoint is listening'));
  const redis = await RawRedis.connect(t, port!);
  t.regex(replyText(await redis.say('SET k v')), /NOAUTH/);
  t.regex(replyText(await redis.say('AUTH root wrong')), /WRONGPASS/);
});
