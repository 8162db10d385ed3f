import test from 'ava';
import { isLocal, plannedTopology, localTopology } from '../../cluster/planned-topology.js';
import { assertNoUserProxies } from '../../cluster/proxy-ports.js';
import { withSettingsOf } from '../../src/bin/cluster/join-cluster-file.js';
import { formatTopology, parseClusterFile } from '../../src/adapters/cluster-file/cluster-json.js';

const noPorts = { grpc: [], http: [] };

test('a new cluster uses the requested settings', (t) => {
  const plan = plannedTopology('fresh', undefined, { nodes: 5, replicas: 3, policy: 'PA/EL' }, noPorts);
  t.is(plan.name, 'fresh');
  t.is(plan.nodes.length, 5);
  t.is(plan.replicas, 3);
  t.is(plan.policy, 'PA/EL');
});

test('an existing cluster keeps its name, settings, IDs and folders but uses the new ports', (t) => {
  const before = localTopology({ name: 'kept', nodes: 2, policy: 'PC/EL' });
  const renamed = {
    ...before,
    $schema: './cluster.schema.json',
    nodes: before.nodes.map((node) => ({ ...node, id: `x-${node.id}`, folder: `d/${node.id}` })),
  };
  const plan = plannedTopology('other', renamed, {}, { grpc: [1, 2], http: [3, 4] });
  t.is(plan.name, 'kept');
  t.is(plan.policy, 'PC/EL');
  t.is(plan.$schema, './cluster.schema.json');
  t.deepEqual(plan.nodes[1], { id: 'x-n2', folder: 'd/n2', address: '127.0.0.1:2', http: '127.0.0.1:4' });
});

for (const wanted of [{ nodes: 5 }, { replicas: 2 }, { policy: 'PA/EL' }] as const) {
  test(`${JSON.stringify(wanted)} is rejected if it conflicts with the existing cluster`, (t) => {
    t.throws(() => plannedTopology('any', localTopology({ name: 'kept' }), wanted, noPorts), {
      message: /belongs to a cluster of 3 nodes, 3 replicas and policy PC\/EC; you asked for .*choose another folder/,
    });
  });
}

test('a multi-machine cluster cannot be started locally', (t) => {
  const local = localTopology({ name: 'wide' });
  const wide = {
    ...local,
    nodes: local.nodes.map((node) => ({ ...node, address: node.address.replace('127.0.0.1', 'db') })),
  };
  t.true(isLocal(local));
  t.false(isLocal(wide));
  t.throws(() => plannedTopology('any', wide, {}, noPorts), { message: /spans several machines.*fulcrum node/ });
});

const WRITTEN = {
  comment: 'ours',
  nodes: [
    {
      id: 'a',
      address: 'localhost:1',
      http: '[::1]:3',
      redis: '127.0.0.1:5',
      listen: '0.0.0.0',
      folder: 'x',
      _rack: 1,
    },
    {
      id: 'b',
      address: '127.0.0.1:2',
      http: '127.0.0.1:4',
      advertise: 'proxy:6',
      dial: { a: 'tunnel:7' },
      folder: 'y',
    },
  ],
  name: 'kept',
  replicas: 2,
  policy: 'PA/EL',
  insecure: true,
  chaos: false,
  counterfactuals: 0,
  diskReserveBytes: 2 ** 24,
  clientLimit: { ratePerSecond: 5 },
};
const WRITTEN_TEXT = `${JSON.stringify(WRITTEN, null, 2)}\n`;
const written = parseClusterFile(WRITTEN_TEXT, 'cluster.json');

test('restarting a cluster keeps every field of its file, in order', (t) => {
  const plan = plannedTopology('other', written, {}, { grpc: [1, 2], http: [3, 4] });
  t.is(formatTopology(plan, WRITTEN_TEXT), WRITTEN_TEXT);
  t.throws(() => assertNoUserProxies(plan), { message: /Node b has "advertise" or "dial".*--direct/ });
});

test('fault-injection proxies from an earlier run are removed from the topology', (t) => {
  const plain = localTopology({ name: 'kept', nodes: 1 });
  const nodes = plain.nodes.map((node) => ({ ...node, advertise: '127.0.0.1:9', dial: {} }));
  t.deepEqual(plannedTopology('other', { ...plain, nodes, chaos: true }, {}, noPorts), plain);
  t.true(plannedTopology('other', { ...plain, chaos: true }, {}, noPorts).chaos);
});

test('joining keeps the settings of an existing file, and refuses the file of another cluster', (t) => {
  const members = written.nodes.map(({ id, address, http }) => ({ id, address, http, folder: id }));
  const added = { id: 'c', address: 'c:1', http: 'c:2', folder: 'c' };
  const joined = { name: 'kept', policy: 'PC/EC', replicas: 2, nodes: [...members, added] } as const;
  const before = { file: 'cluster.json', topology: written };
  t.deepEqual(withSettingsOf(before, joined), { ...written, policy: 'PC/EC', nodes: [...written.nodes, added] });
  t.throws(() => withSettingsOf(before, { ...joined, name: 'other' }), {
    message: /describes cluster kept, not other/,
  });
});
