/** A node with a slow disk forwards the reads that would wait for it, unless only the node itself can answer them. */
import test from 'ava';
import type { Reply, ValueReply } from '../../../src/core/requests/request.js';
import { createSimulation } from './slow-case.js';

test('a node with a slow disk forwards a plain read, but reads the full state for a backup itself', async (t) => {
  const simulation = createSimulation({ seed: 1, nodes: 3, replicas: 3 });
  const node = simulation.cluster.node('n1');
  const read = (includesState?: true): Promise<Reply> =>
    new Promise((resolve) =>
      node.executeInternal(
        { kind: 'get', key: 'k', level: 'QUORUM', allowStale: false, timeoutMs: 5_000, includesState },
        resolve,
      ),
    );
  await simulation.run(async () => {
    const db = await simulation.connect();
    node.disk.speed.writeMs = 700;
    for (let count = 0; count < 30; count += 1) await db.put('k', count).then(() => simulation.sleep(100));
    await db.put('k', 'last');
    const [plain, full] = (await Promise.all([read(), read(true)])) as ValueReply[];
    t.not(plain!.receipt.coordinator, 'n1');
    t.is(full!.receipt.coordinator, 'n1');
    t.deepEqual(full!.state?.value, plain!.value);
  });
});
