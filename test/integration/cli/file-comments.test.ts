/** A cluster file may have comments, but no other field that Fulcrum does not know. */
import { readFileSync, globSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import test from 'ava';
import { startCluster } from '../../../cluster/index.js';
import { formatTopology, parseClusterFile } from '../../../src/adapters/cluster-file/cluster-json.js';
import { CLUSTER_SCHEMA } from '../../../src/core/cluster-file/schema.js';
import { fc } from '../../property-testing.js';
import { cliIn, workFolder } from './run-cli.js';

const NODE = { id: 'n1', address: '127.0.0.1:1', http: '127.0.0.1:2', 'x-rack': 'a' };
const ANNOTATED = {
  comment: 'staging',
  name: 'shop',
  clientLimit: { ratePerSecond: 10_000, burst: 10_000, '//': 'shared' },
  nodes: [NODE],
};

test('comments in cluster.json cause no warning and survive rewrites', async (t) => {
  const folder = await workFolder(t);
  await writeFile(join(folder, 'cluster.json'), JSON.stringify(ANNOTATED));
  await using cluster = await startCluster({ folder });
  const { code, out, err } = await cliIn(folder)('policy', 'PA/EC', '--cluster', cluster.file, '--json');
  t.is(code, 0);
  t.notRegex(out + err, /comment|Warning/);
  const rewritten: unknown = JSON.parse(await readFile(cluster.file, 'utf8'));
  t.like(rewritten, { ...ANNOTATED, policy: 'PA/EC', nodes: [{ 'x-rack': 'a' }] });
});

test("a node's comments in cluster.json are kept when another node is removed", (t) => {
  const second = { id: 'n2', address: '127.0.0.1:3', http: '127.0.0.1:4', _rack: 'b' };
  const text = JSON.stringify({ ...ANNOTATED, nodes: [NODE, second] });
  const topology = parseClusterFile(text, 'cluster.json');
  t.like(JSON.parse(formatTopology({ ...topology, nodes: topology.nodes.slice(1) }, text)), { nodes: [second] });
});

test('a misspelt field of cluster.json is refused at every level', async (t) => {
  const { nodes, clientLimit, ...others } = CLUSTER_SCHEMA.properties!;
  const names = Object.keys({ ...others, ...nodes!.items!.properties, ...clientLimit!.properties });
  await fc.assert(
    fc.property(fc.constantFrom(...names), fc.nat(), (name, place) => {
      const at = place % name.length;
      const typo = { [name.slice(0, at + 1) + name.slice(at)]: 1 };
      for (const change of [typo, { nodes: [{ ...NODE, ...typo }] }, { clientLimit: { ratePerSecond: 1, ...typo } }])
        t.throws(() => parseClusterFile(JSON.stringify({ ...ANNOTATED, ...change }), 'cluster.json'), {
          code: 'INVALID_ARGUMENT',
          message: /is not known.*"x-"/,
        });
    }),
  );
});

test('the cluster files of all earlier releases are valid', (t) => {
  const files = globSync(join(import.meta.dirname, '../../../../test/fixtures/**/cluster.json'));
  t.true(files.length >= 8);
  for (const file of files) t.notThrows(() => parseClusterFile(readFileSync(file, 'utf8'), file));
});
