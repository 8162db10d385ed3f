/** All clients and commands share one `clientLimit`, which the clients keep saturated. */
import { startCluster } from '../../../cluster/index.js';
import { testCondition } from './suite.js';

testCondition({
  async setUp(onEnd) {
    const cluster = await startCluster({ clientLimit: { ratePerSecond: 300, burst: 30, perByte: 0.00002 } });
    onEnd(() => cluster.stop());
    return { nodes: cluster.addresses };
  },
  load: (client) => client.get('load', { level: 'ONE' }),
  callers: 4,
});
