/** The client knows one address and discovers the rest. With four nodes, no node holds every key. */
import { startCluster } from '../../../cluster/index.js';
import { testConnectionMode } from './suite.js';

testConnectionMode(async (onEnd) => {
  const cluster = await startCluster({ nodes: 4 });
  onEnd(() => cluster.stop());
  return { nodes: cluster.addresses.slice(0, 1) };
});
