import test from 'ava';
import { connect } from '../../../src/index.js';
import { checkHiddenQueue, VISIBLE } from '../../sim/locks/hidden-queue.js';
import { sharedCluster } from '../shared-cluster.js';
import { UnaryClient } from './unary-client.js';

const ONE_NODE = { nodes: 1 };

test.serial('a lock queue is hidden from coordinated scans, watches and the gRPC listings', async (t) => {
  const cluster = await sharedCluster(ONE_NODE);
  const node = new UnaryClient(cluster.addresses[0]!);
  t.teardown(() => node.close());
  await checkHiddenQueue(t, await cluster.connect({ timeoutMs: 30_000 }), async () => {
    for (const keysOnly of [false, true]) {
      const { items } = await node.call<{ items: { key: string }[] }>('Scan', { keysOnly });
      t.deepEqual(
        items.map(({ key }) => key),
        VISIBLE,
      );
    }
    t.deepEqual((await node.call<{ keys: string[] }>('List', {})).keys, VISIBLE);
  });
});

test.serial('an undefined option does not replace a setting of the connection string', async (t) => {
  const cluster = await sharedCluster(ONE_NODE);
  await using db = await connect({ url: `fulcrum://${cluster.addresses[0]!}`, nodes: undefined });
  t.is(db.cluster.nodes.length, 1);
});
