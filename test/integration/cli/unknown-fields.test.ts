/** A cluster file may have fields that Fulcrum does not know, such as comments. */
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import test from 'ava';
import { startCluster } from '../../../cluster/index.js';
import { formatTopology, parseClusterFile } from '../../../src/adapters/cluster-file/cluster-json.js';
import { cliIn, workFolder } from './run-cli.js';

const NODE = { id: 'n1', address: '127.0.0.1:1', http: '127.0.0.1:2', rack: 'a' };
const ANNOTATED = {
  comment: 'staging',
  name: 'shop',
  clientLimit: { ratePerSecond: 10_000, burst: 10_000, reason: 'shared' },
  nodes: [NODE],
};

test('unknown fields in cluster.json cause one warning each and survive rewrites', async (t) => {
  const folder = await workFolder(t);
  await writeFile(join(folder, 'cluster.json'), JSON.stringify(ANNOTATED));
  await using cluster = await startCluster({ folder });
  const { code, out, err } = await cliIn(folder)('policy', 'PA/EC', '--cluster', cluster.file, '--json');
  t.is(code, 0);
  t.notRegex(out, /comment/);
  t.deepEqual(err.match(/\S+(?= is not known)/g)?.sort(), ['"clientLimit.reason"', '"comment"', '"nodes[0].rack"']);
  t.like(JSON.parse(await readFile(cluster.file, 'utf8')), { ...ANNOTATED, policy: 'PA/EC', nodes: [{ rack: 'a' }] });
});

test("a node's unknown fields in cluster.json are kept when another node is removed", (t) => {
  const second = { id: 'n2', address: '127.0.0.1:3', http: '127.0.0.1:4', rack: 'b' };
  const text = JSON.stringify({ ...ANNOTATED, nodes: [NODE, second] });
  const topology = parseClusterFile(text, 'cluster.json');
  t.like(JSON.parse(formatTopology({ ...topology, nodes: topology.nodes.slice(1) }, text)), { nodes: [second] });
});

test('an unknown field does not hide an error in cluster.json', (t) => {
  t.throws(() => parseClusterFile(JSON.stringify({ ...ANNOTATED, replicas: 2 }), 'cluster.json'), {
    message: /2 replicas/,
  });
});
