import { setTimeout as sleep } from 'node:timers/promises';
import test from 'ava';
import { startCluster } from '../../../cluster/start-cluster.js';
import { readClusterFile } from '../../../src/adapters/cluster-file/cluster-file.js';
import { createSavedPolicyStore, restorePolicyAfterTour } from '../../../src/bin/console/tour-policy-restore.js';

/** Longer than the timeout of the console's polls and of the first status request. */
const PAUSE_MS = 2_500;

test('the policy is restored after a tour even if the node is slow to answer', async (t) => {
  await using cluster = await startCluster({ nodes: 1, policy: 'PA/EC' });
  const file = (await readClusterFile(cluster.file))!;
  await createSavedPolicyStore(file).write('PA/EL');
  const notes: string[] = [];
  const output = { note: (text: string) => void notes.push(text) };
  await cluster.pause('n1');
  await Promise.all([restorePolicyAfterTour(file, output), sleep(PAUSE_MS).then(() => cluster.resume('n1'))]);
  t.deepEqual(notes, ['An interrupted guided tour left the policy at PA/EC. Restored PA/EL.']);
  const [node] = await (await cluster.admin()).status();
  t.is(node?.report?.policy, 'PA/EL');
});
