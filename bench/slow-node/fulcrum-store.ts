/** Starts Fulcrum for the slow node benchmark. Its nodes and its client have their default settings. */
import { ChaosCluster, startChaosCluster } from '../../chaos/chaos-cluster.js';
import { CLIENTS } from '../../chaos/link-endpoints.js';
import { runSpike } from '../../chaos/measure/spike.js';
import { startCluster } from '../../cluster/index.js';
import { sdkCalls } from '../compare/checkout.js';
import { StoreLoad } from '../compare/store-load.js';
import type { Defer, RunningStore, StoreSetup } from './store.js';

export async function startFulcrum({ keys, seed, disk, hasProxies }: StoreSetup, defer: Defer): Promise<RunningStore> {
  const options = { nodes: 3, policy: 'PC/EC', folder: disk?.folder } as const;
  const cluster = await (hasProxies ? startChaosCluster({ ...options, toxiproxy: 'embedded' }) : startCluster(options));
  defer(async () => {
    // A graceful stop would wait for the faulty node.
    await Promise.allSettled(cluster.nodes.map(({ id }) => cluster.kill(id)));
    await cluster.stop();
  });
  const client = await cluster.connect();
  defer(() => client.close());
  const load = new StoreLoad(
    sdkCalls(() => client),
    keys,
    seed,
  );
  await load.preload();
  const operations = load.openLoopMix();
  const [faulty, ...peers] = cluster.nodes;
  return {
    faultyPid: faulty!.pid,
    offer: (plan) => runSpike(operations, plan),
    delayLinks: (toxic) => {
      if (!(cluster instanceof ChaosCluster)) throw new Error('the cluster has no proxies');
      const receivers = [CLIENTS, ...peers.map(({ id }) => id)];
      return Promise.all(receivers.map((to) => cluster.network.add('slow', faulty!.id, to, toxic)));
    },
  };
}
