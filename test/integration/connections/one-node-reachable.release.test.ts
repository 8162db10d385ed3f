/** The client discovers every node but reaches only one, as through a port-forward. */
import { startChaosCluster } from '../../../chaos/index.js';
import { testConnectionMode } from './suite.js';

testConnectionMode(
  async (onEnd) => {
    const cluster = await startChaosCluster();
    onEnd(() => cluster.stop());
    await cluster.partition('clients | n2 n3');
    return { nodes: cluster.addresses.slice(0, 1) };
  },
  { watches: false },
);
