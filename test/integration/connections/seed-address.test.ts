/**
 * Runs the SDK conformance suite with a client that is given one address and must discover the other three nodes. No
 * node holds every key.
 */
import { startCluster } from '../../../cluster/index.js';
import { testConnectionMode } from './suite.js';

testConnectionMode(async (onEnd) => {
  const cluster = await startCluster({ nodes: 4 });
  onEnd(() => cluster.stop());
  return { nodes: cluster.addresses.slice(0, 1) };
});
