import test from 'ava';
import { isLocal, plannedTopology, localTopology } from '../../cluster/planned-topology.js';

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
