/** A read error that passes needs no operator. read-errors.release.test.ts has the generated cases. */
import test from 'ava';
import { DamagedStore, recordedDamageError } from '../../../src/adapters/disk/store-failures.js';
import { openStoreOrAwaitPeers } from '../../../src/bin/node-process/damaged-store-guard.js';
import { guardOptions } from '../../adapters/disk/guard-options.js';
import { workFolder } from '../cli/run-cli.js';
import { FailingCluster, FILES } from './read-error-steps.js';

const onLinux = process.platform === 'linux' ? test.serial : test.serial.skip;

onLinux('two of three nodes resume with their stores after read errors, and a damaged node finds them', async (t) => {
  const failing = await FailingCluster.start(t, 3, false);
  await failing.survive({ nodes: ['n1', 'n2'], files: FILES.tables, errno: 'EIO', isAtStart: false });

  const folder = await workFolder(t);
  const { name: cluster, nodes } = failing.cluster;
  const [n1, n2] = nodes.map(({ address }) => address) as [string, string];
  const startDamaged = (addresses: Record<string, string[]>): Promise<unknown> =>
    openStoreOrAwaitPeers(() => Promise.reject(recordedDamageError('It is damaged.')), {
      ...guardOptions(folder, { ...addresses, n3: [] }),
      cluster,
      node: 'n3',
      signal: AbortSignal.abort(),
    });
  // The HTTP port stands for an address at which no node answers.
  t.true((await startDamaged({ n1: [nodes[0]!.http, n1], n2: [n1, n2] })) instanceof DamagedStore);
  await t.throwsAsync(startDamaged({ n1: [n1], n2: [n1] }), { message: /Start n2\./ });
});
