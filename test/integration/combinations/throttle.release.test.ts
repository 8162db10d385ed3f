/** Every client keeps its own throttle saturated. */
import { startCluster } from '../../../cluster/index.js';
import { testCondition } from './suite.js';

testCondition({
  async setUp(onEnd) {
    const cluster = await startCluster();
    onEnd(() => cluster.stop());
    return { nodes: cluster.addresses, throttle: { ratePerSecond: 600, burst: 15 } };
  },
  load: (client) => client.get('load', { level: 'ONE' }),
  callers: 6,
  hasCommands: false,
});
