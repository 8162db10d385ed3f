import test from 'ava';
import { confirmed } from '../../../chaos/faults/fault.js';
import { bandwidth, latency, resets } from '../../../chaos/faults/link-faults.js';
import { kill, pause } from '../../../chaos/faults/node-faults.js';
import { partition } from '../../../chaos/faults/partition.js';
import * as chaos from '../../../chaos/index.js';
import { StepPlayer } from '../../../chaos/run/step-player.js';
import { untilAnswered } from '../../integration/calls/client-helpers.js';

const FAULTS: readonly ((cluster: chaos.ChaosCluster, id: string) => chaos.Fault)[] = [
  (cluster, id) => partition(cluster, `isolate ${id}`),
  (cluster, id) => latency(cluster, { from: id, to: '*', ms: 20 }),
  (cluster, id) => bandwidth(cluster, { from: '*', to: id, kbPerSecond: 100 }),
  (cluster, id) => resets(cluster, { from: id, to: '*' }),
  (cluster, id) => chaos.clockSkew(cluster, id, { offsetMs: 100 }),
  (cluster, id) => chaos.slowDisk(cluster, id, 5),
  chaos.stalledDisk,
  pause,
  chaos.powerCut,
  kill,
  chaos.rollbackDisk,
  chaos.loseDisk,
];

test.serial('faults can still be injected after nodes are removed, added and replaced', async (t) => {
  const cluster = await chaos.startChaosCluster({ nodes: 4, toxiproxy: 'embedded' });
  t.teardown(() => cluster.stop());
  const client = await cluster.connect();
  await client.put('k', 'kept');

  await cluster.inject(latency(cluster, { from: 'n4', to: '*', ms: 5 }));
  await cluster.inject(chaos.rollbackDisk(cluster, 'n4'));
  await cluster.inject(kill(cluster, 'n4'));
  await cluster.remove('n4');
  t.deepEqual(await cluster.toxics(), [], 'removing a node clears its faults');
  await cluster.partition('isolate n1');
  t.is((await cluster.toxics()).length, 4);
  await cluster.heal();

  for (const fault of FAULTS) {
    await t.throwsAsync(async () => cluster.inject(fault(cluster, 'n4')), { code: 'INVALID_ARGUMENT', message: /n4/ });
  }
  const player = new StepPlayer(cluster);
  await player.play([{ line: 1, atMs: 0, forMs: 1, action: { kind: 'stall-disk', node: 'n4' } }], 1);
  t.regex(player.spans[0]!.problem!, /no node "n4"/);

  t.is(await cluster.add(), 'n5');
  await cluster.replace('n5');
  const pinned = await cluster.connect({ nodes: [cluster.addresses.at(-1)!], discover: false });
  await cluster.partition('isolate n5');
  await t.throwsAsync(pinned.put('cut', 1, { timeoutMs: 1_000 }));
  const keys = Array.from({ length: 30 }, (_, index) => ({ key: `all/${index}`, value: index }));
  const written = await client.putMany(keys, { level: 'ALL', timeoutMs: 1_000, allSettled: true });
  t.false(
    written.some(({ result }) => result?.receipt.replicas.includes('n5')),
    'no node bypasses the new proxies',
  );
  await cluster.heal();

  for (const make of FAULTS) {
    const fault = make(cluster, 'n5');
    await t.notThrowsAsync(confirmed(fault), fault.description);
    await fault.heal();
  }
  await cluster.heal();
  t.is((await untilAnswered(() => client.get('k'))).value, 'kept');
});
