import test from 'ava';
import { plannedTopology, localTopology } from '../../cluster/planned-topology.js';
import { clientAddress, nodeNamed, parseTopology } from '../../src/core/cluster-file/topology.js';
import { parseAddress } from '../../src/core/cluster-file/address.js';
import { FulcrumError } from '../../src/core/errors.js';

const node = { id: 'n1', address: '127.0.0.1:7401', http: '127.0.0.1:7501', folder: 'n1' };
const valid = { name: 'shop', policy: 'PC/EC', replicas: 1, nodes: [node] };

function problem(document: unknown): string {
  try {
    parseTopology(document);
  } catch (error) {
    if (error instanceof FulcrumError && error.code === 'INVALID_ARGUMENT') return error.message;
    throw error;
  }
  return 'none';
}

test('the default local topology has three nodes on consecutive ports and three replicas', (t) => {
  const topology = localTopology({ name: 'local' });
  t.is(topology.replicas, 3);
  t.is(topology.policy, 'PC/EC');
  t.deepEqual(topology.nodes[2], { id: 'n3', address: '127.0.0.1:7403', http: '127.0.0.1:7503', folder: 'n3' });
});

test('with fewer nodes than the default replicas, every node is a replica', (t) => {
  t.is(localTopology({ name: 'local', nodes: 2 }).replicas, 2);
});

test('a topology round-trips through JSON', (t) => {
  const topology = localTopology({ name: 'local', nodes: 5, replicas: 3, policy: 'PA/EL' });
  t.deepEqual(parseTopology(JSON.parse(JSON.stringify(topology))), topology);
});

test('an unknown field is rejected with a list of the valid fields', (t) => {
  t.regex(problem({ ...valid, clientLimits: {} }), /"clientLimits" is not known; the fields here are .*clientLimit,/);
  t.regex(problem({ ...valid, nodes: [{ ...node, rack: 1 }] }), /"nodes\[0\]\.rack" is not known/);
});

for (const [what, document, expected] of [
  ['a document that is not an object', [], /the file must be an object/],
  ['a name with a slash', { ...valid, name: 'a/b' }, /"name" must be .*"a\/b"/],
  ['an unknown policy', { ...valid, policy: 'CA' }, /"policy" must be .*one of PC\/EC.*"CA"/],
  ['a missing name', { ...valid, name: undefined }, /"name" is missing: the name of the cluster/],
  ['no nodes', { ...valid, nodes: [] }, /1 to 30 nodes, not \[\]/],
  ['a nodes field that is not an array', { ...valid, nodes: {} }, /"nodes" must be a list/],
  ['more replicas than nodes', { ...valid, replicas: 2 }, /2 replicas need at least 2 nodes, and there are 1/],
  ['a fractional replica count', { ...valid, replicas: 0.5 }, /"replicas" must be the replication factor.*not 0\.5/],
  ['an address without a port', { ...valid, nodes: [{ ...node, address: '127.0.0.1' }] }, /nodes\[0\]\.address/],
  ['a port above 65535', { ...valid, nodes: [{ ...node, http: '127.0.0.1:65536' }] }, /nodes\[0\]\.http/],
  ['an id with a space', { ...valid, nodes: [{ ...node, id: 'n 1' }] }, /nodes\[0\]\.id/],
  ['a node without a folder', { ...valid, nodes: [{ ...node, folder: '' }] }, /nodes\[0\]\.folder/],
  [
    'two servers at one address',
    { ...valid, nodes: [{ ...node, http: node.address }] },
    /"nodes\[0\]\.http" and "nodes\[0\]\.address" are both 127\.0\.0\.1:7401/,
  ],
] as const) {
  test(`${what} is refused with a message that names it`, (t) => {
    t.regex(problem(document), expected);
  });
}

test('two nodes must not share an id or a folder', (t) => {
  const second = { id: 'n2', address: '127.0.0.1:7402', http: '127.0.0.1:7502', folder: 'n2' };
  const pair = (other: object): string => problem({ ...valid, nodes: [node, { ...second, ...other }] });
  t.is(pair({}), 'none');
  t.regex(pair({ id: 'n1' }), /are both node n1;/);
  t.regex(pair({ folder: 'n1' }), /are both folder n1 at 127\.0\.0\.1;/);
  t.is(pair({ folder: 'n1', address: 'db2:7401' }), 'none', 'on another machine');
});

test('an unknown node ID is rejected with a list of the valid IDs', (t) => {
  const topology = localTopology({ name: 'local' });
  t.is(nodeNamed(topology, 'n2').folder, 'n2');
  t.throws(() => nodeNamed(topology, 'n9'), { instanceOf: FulcrumError, message: /no node "n9".*n1, n2, n3/ });
});

test('addresses parse as host:port, with IPv6 hosts in brackets', (t) => {
  t.deepEqual(parseAddress('[::1]:7401'), { host: '::1', port: 7401 });
  t.deepEqual(parseAddress('db-1.example:1'), { host: 'db-1.example', port: 1 });
  t.deepEqual(parseAddress('shop_db_1:65535'), { host: 'shop_db_1', port: 65_535 });
  for (const wrong of ['', ':1', 'host:', 'host:0', 'host:1x', '::1:7401', 'a b:1', 7401, undefined]) {
    t.is(parseAddress(wrong), undefined, String(wrong));
  }
});

test('a node can advertise a proxy address and dial its peers through proxies', (t) => {
  const detoured = { ...node, advertise: '127.0.0.1:9001', dial: { n2: '127.0.0.1:9002' } };
  const other = { id: 'n2', address: '127.0.0.1:7402', http: '127.0.0.1:7502' };
  const topology = parseTopology({ ...valid, nodes: [detoured, other] });
  t.deepEqual(topology.nodes[0], detoured);
  t.is(clientAddress(topology.nodes[0]!), '127.0.0.1:9001');
  t.is(clientAddress(node), node.address);
  t.regex(problem({ ...valid, nodes: [{ ...node, advertise: 'proxy' }] }), /nodes\[0\]\.advertise/);
  t.regex(problem({ ...valid, nodes: [{ ...node, dial: { n2: 'proxy' } }] }), /nodes\[0\]\.dial\.n2/);
  t.regex(
    problem({ ...valid, nodes: [{ ...node, dial: [] }] }),
    /nodes\[0\]\.dial" must be the proxies through which this node reaches its peers/,
  );
});

test('a cluster file can set the fraction of sampled requests', (t) => {
  t.is(parseTopology({ ...valid, counterfactuals: 0.25 }).counterfactuals, 0.25);
  t.is(parseTopology(valid).counterfactuals, undefined);
  t.is(localTopology({ name: 'local', counterfactuals: 0 }).counterfactuals, 0);
  for (const wrong of [-0.1, 1.1, 'all', null])
    t.regex(
      problem({ ...valid, counterfactuals: wrong }),
      /"counterfactuals" must be the fraction of requests, from 0 to 1/,
    );
});

test('a cluster file can set the disk reserve, in whole bytes from 8 MiB', (t) => {
  t.is(localTopology({ name: 'local', diskReserveBytes: 2 ** 23 }).diskReserveBytes, 2 ** 23);
  t.false('diskReserveBytes' in parseTopology(valid));
  for (const wrong of [0, 512, 2 ** 23 + 0.5, 2 ** 60, '1GiB', null])
    t.regex(problem({ ...valid, diskReserveBytes: wrong }), /"diskReserveBytes" must be .* in bytes, from 8388608/);
});

const tls = { ca: 'ca.pem', cert: '{id}.pem', key: '{id}.key', client: { cert: 'client.pem', key: 'client.key' } };

test('TLS settings in a cluster file are preserved when the cluster is planned again', (t) => {
  t.is(parseTopology(valid).tls, undefined);
  t.deepEqual(parseTopology({ ...valid, tls }).tls, tls);
  t.deepEqual(parseTopology({ ...valid, tls: { ...tls, name: 'kv.example' } }).tls, { ...tls, name: 'kv.example' });
  const before = localTopology({ name: 'kept', tls });
  t.deepEqual(plannedTopology('any', before, {}, { grpc: [], http: [] }).tls, tls);
});

for (const [what, wrong, expected] of [
  ['a tls field that is a boolean', true, /"tls" must be an object \{ ca, cert, key, client.*not true/],
  ['TLS without a CA', { ...tls, ca: undefined }, /"tls\.ca" is missing: the CA certificate file/],
  ['a certificate that is not a path', { ...tls, cert: 7 }, /"tls\.cert" must be each node's certificate file.*not 7/],
  ['an empty key path', { ...tls, key: '' }, /"tls\.key" must be each node's private key file/],
  [
    'TLS without a client certificate',
    { ...tls, client: undefined },
    /"tls\.client" is missing: the credentials of clients.*\{ cert, key \}/,
  ],
  [
    'a client without a key',
    { ...tls, client: { cert: 'c.pem' } },
    /"tls\.client\.key" is missing: the client private key file/,
  ],
  ['an invalid TLS server name', { ...tls, name: 'a b' }, /"tls\.name" must be the name.*"a b"/],
] as const) {
  test(`${what} is refused with a message that names it`, (t) => {
    t.regex(problem({ ...valid, tls: wrong }), expected);
  });
}
