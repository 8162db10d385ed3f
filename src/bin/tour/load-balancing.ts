/** Shows how the TCP load balancer and the SDK spread uneven clients over the nodes. */
import type { LocalCluster } from '../../../cluster/local-cluster.js';
import { startCluster } from '../../../cluster/start-cluster.js';
import { readClusterFile } from '../../adapters/cluster-file/cluster-file.js';
import { systemRandom } from '../../adapters/system/system-random.js';
import { fact } from '../../console/tour/measurements.js';
import type { TourFact } from '../../console/tour/step-types.js';
import { L4Balancer } from '../../edge/balancer/l4-balancer.js';
import type { Client, ConnectOptions } from '../../index.js';
import { followBackends } from '../cluster/balancer-backends.js';
import { TIMEOUT_MS, type Pattern } from './pattern.js';

const READS_BY_CLIENT = [240, 30, 30];

export const loadBalancing: Pattern = {
  name: 'load-balancing',
  title: 'L4 and L7 load balancing',
  lead: `A layer 4 (L4) balancer picks a node for each connection. A layer 7 (L7) balancer picks one for each request. Here, three clients send ${new Intl.ListFormat('en-GB').format(READS_BY_CLIENT.map(String))} reads to three nodes.`,
  manual: 'docs/operations/deployment.md#load-balancers',
  async *run() {
    await using cluster = await startCluster({ nodes: 3 });
    yield {
      title: 'Without a balancer: every client connects to n1',
      facts: [await countReads(cluster, { nodes: [cluster.addresses[0]!], discover: false })],
    };
    const balancer = await L4Balancer.start({
      host: '127.0.0.1',
      port: 0,
      backends: await followBackends((await readClusterFile(cluster.file))!)(),
      timeoutMs: TIMEOUT_MS,
      random: () => systemRandom.unit(),
    });
    try {
      const reads = await countReads(cluster, { nodes: [`127.0.0.1:${balancer.port}`], discover: false });
      const connections = balancer.stats().nodes.map(({ node, connections: { total } }) => [node, total] as const);
      const shown = connections.map(([node, total]) => `${total} to ${node}`).join(', ');
      yield {
        title: 'With L4: "fulcrum balance" spreads the connections, however busy each is',
        facts: [fact(`Connections: ${shown}.`, Object.fromEntries(connections)), reads],
      };
    } finally {
      await balancer.stop(0);
    }
    yield {
      title: 'With L7: the SDK spreads the requests by key, as it does in the HTTP gateway',
      facts: [await countReads(cluster, {})],
    };
  },
};

/** Counts the reads by the node that their receipts name. */
async function countReads(cluster: LocalCluster, options: ConnectOptions): Promise<TourFact> {
  const clients: Client[] = [];
  for (const _ of READS_BY_CLIENT) clients.push(await cluster.connect({ ...options, timeoutMs: TIMEOUT_MS }));
  const servedBy: string[] = [];
  for (const [index, client] of clients.entries()) {
    for (let read = 0; read < READS_BY_CLIENT[index]!; read += 1)
      servedBy.push((await client.get(`key/${servedBy.length}`)).receipt.coordinator);
  }
  await Promise.all(clients.map((client) => client.close()));
  const counts = cluster.nodes.map(({ id }) => [id, servedBy.filter((node) => node === id).length] as const);
  const busiestPercent = Math.round((100 * Math.max(...counts.map(([, reads]) => reads))) / servedBy.length);
  const shown = counts.map(([id, reads]) => `${reads} by ${id}`).join(', ');
  return fact(
    `Reads served: ${shown}. The busiest node has ${busiestPercent} %.`,
    { ...Object.fromEntries(counts), busiestPercent },
    busiestPercent > 50,
  );
}
