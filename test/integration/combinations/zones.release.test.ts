/** Every quorum crosses zones, and all clients write to one key meanwhile. */
import { startChaosCluster } from '../../../chaos/index.js';
import { testCondition } from './suite.js';

testCondition({
  async setUp(onEnd) {
    const cluster = await startChaosCluster({ zones: ['eu', 'us', 'ap'], zoneLatency: '20ms,eu:ap=40ms' });
    onEnd(() => cluster.stop());
    return { nodes: cluster.addresses, zone: 'eu' };
  },
  load: (client) => client.put('load', 1, { timeoutMs: 30_000 }),
  callers: 1,
});
