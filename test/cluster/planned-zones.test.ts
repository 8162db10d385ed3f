import test from 'ava';
import { localTopology, plannedTopology, withNewNode, type ClusterSettings } from '../../cluster/planned-topology.js';
import type { Topology } from '../../src/core/cluster-file/topology.js';

const zones = ['eu', 'us', 'ap'];
const ports = { grpc: 1, http: 2 };
const plan = (wanted: ClusterSettings, existing?: Topology): Topology =>
  plannedTopology('c', existing, wanted, { grpc: [], http: [] });
const layout = ({ nodes }: Topology): string => nodes.map(({ zone }) => zone).join(' ');

test('nodes are assigned to zones round-robin', (t) => {
  t.is(layout(plan({ zones, nodes: 5 })), 'eu us ap eu us');
});

test('by default zones are equal in size and there are at least three nodes', (t) => {
  t.is(layout(plan({ zones: ['a'] })), 'a a a');
  t.is(layout(plan({ zones: ['a', 'b'] })), 'a b a b');
  t.is(layout(plan({ zones })), 'eu us ap');
  t.is(layout(plan({ zones: ['a', 'b', 'c', 'd'] })), 'a b c d');
});

for (const [wanted, message] of [
  [{ zones: [] }, /must be a list of names/],
  [{ zones: 'eu,us' }, /must be a list of names/],
  [{ zones: ['eu', 'eu'] }, /"eu" is listed twice/],
  [{ zones: ['eu west'] }, /not a zone name/],
  [{ zones: ['n2'] }, /cannot be called n2/],
  [{ zones: ['clients'] }, /cannot be called clients/],
  [{ zones, nodes: 2 }, /3 zones need at least 3 nodes/],
] as const) {
  test(`${JSON.stringify(wanted)} is refused`, (t) => {
    t.throws(() => plan(wanted as ClusterSettings), { code: 'INVALID_ARGUMENT', message });
  });
}

test('an existing cluster keeps the zone of each node', (t) => {
  const grown = withNewNode(plan({ zones }), ports, undefined, 'ap').topology;
  t.is(layout(plan({}, grown)), 'eu us ap ap');
  t.is(layout(plan({ zones: ['us', 'ap', 'eu'] }, grown)), 'eu us ap ap');
});

test('zones that contradict an existing cluster are refused with the command that changes them', (t) => {
  t.throws(() => plan({ zones }, plan({})), { message: /without zones.*npx fulcrum zones n1=eu n2=us n3=ap$/ });
  t.throws(() => plan({ zones: ['eu', 'us'] }, plan({ zones })), { message: /with zones eu, us, ap.*n3=eu$/ });
});

test('a new node joins the smallest zone, and has no zone in a cluster without zones', (t) => {
  t.is(withNewNode(plan({ zones, nodes: 4 }), ports).node.zone, 'us');
  const plain = localTopology({ name: 'c' });
  t.false('zone' in withNewNode(plain, ports).node);
  t.throws(() => withNewNode(plain, ports, 'n4', 'eu'), { message: /has no zones.*npx fulcrum zones n1=ZONE/ });
});
