/** The gateway's /readyz follows the nodes, whether or not they accept its own client. */
import test from 'ava';
import { served } from './gateway-rig.js';

for (const credentials of ['accept', 'reject'])
  for (const outage of ['down', 'frozen'] as const)
    test(`/readyz fails only while the nodes are ${outage}, if they ${credentials} the gateway's credentials`, async (t) => {
      const { ask, clock, cluster } = await served(t);
      const statusAfter = async (ms: number): Promise<number> => {
        for (let passed = 0; passed < ms; passed += 50) await clock.pass(50);
        return (await ask('/readyz')).status;
      };
      if (credentials === 'reject') cluster.revokeCredentials();
      for (let probe = 0; probe < 20; probe += 1) t.is(await statusAfter(500), 200);
      for (const node of cluster.nodes) {
        t.is(await statusAfter(5_000), 200, `${node} still runs`);
        cluster[outage].add(node);
        if (outage === 'down') cluster.pipeTo(node).lose('stopped');
      }
      t.is(await statusAfter(3_100), 503);
      cluster[outage].delete('n2');
      t.is(await statusAfter(3_100), 200);
    });
