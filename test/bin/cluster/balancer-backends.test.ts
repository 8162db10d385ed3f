import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import test from 'ava';
import { randomFreePorts } from '../../../cluster/processes/ports.js';
import { writeClusterFile } from '../../../src/adapters/cluster-file/cluster-file.js';
import { followBackends } from '../../../src/bin/cluster/balancer-backends.js';
import { parseTopology } from '../../../src/core/cluster-file/topology.js';
import { workFolder } from '../../integration/cli/run-cli.js';

test('the balancer uses the members in /readyz, and the cluster file if the nodes report none', async (t) => {
  let fields: object = {};
  const server = createServer((_, response) =>
    response.end(JSON.stringify({ cluster: 'test', node: 'n1', peers: [], ...fields })),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.teardown(() => server.close());
  const http = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const closed = `127.0.0.1:${(await randomFreePorts(1))[0]!}`;
  const topology = parseTopology({
    name: 'test',
    nodes: [{ id: 'n1', address: 'listed:1', advertise: 'proxy:1', http }],
  });
  const cluster = await writeClusterFile(join(await workFolder(t), 'cluster.json'), topology);
  const askBackends = followBackends(cluster);
  const hostsAfter = async (reply: object): Promise<string> => {
    fields = reply;
    return (await askBackends()).map(({ address }) => address.host).join();
  };
  const n1 = { address: 'moved:1', clients: 'proxy:1', http };
  const n2 = { address: 'joined:1', clients: 'proxy:1', http: closed };

  t.is(await hostsAfter({ members: { epoch: 1, addresses: { n1, n2 } } }), 'moved,joined');
  t.is(await hostsAfter({ startup: {} }), 'moved,joined');
  t.is(await hostsAfter({ cluster: 'other' }), 'moved,joined');
  t.is(
    await hostsAfter({ members: { epoch: 2, addresses: { n1: { ...n1, http: closed } } } }),
    'listed',
    'mapped ports',
  );

  await writeClusterFile(cluster.file, { ...topology, chaos: true });
  t.like(await askBackends(), [{ address: { host: 'listed' }, shownAddress: 'proxy:1' }]);
});
