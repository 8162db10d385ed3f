/** After read errors of any kind, on any nodes, a cluster resumes by itself with all its data. */
import { basename } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import test from 'ava';
import { readinessAt } from '../../../cluster/processes/readiness.js';
import { PERSISTENT_AFTER_MS } from '../../../src/adapters/disk/disk-outage.js';
import { Seeded } from '../../chaos/support/seeded.js';
import { SEED } from '../../property-testing.js';
import { until } from '../../until.js';
import { FailingCluster, FILES, type Outage } from './read-error-steps.js';
import * as disk from './value-damage.js';

const onLinux = process.platform === 'linux' ? test.serial : test.serial.skip;
/** A running node reads neither its write-ahead log, nor opens its value files again. */
const KINDS = [
  ...Object.values(FILES).map((files) => ({ files, isAtStart: true })),
  ...[FILES.tables, FILES.values, FILES.manifest, FILES.folder].map((files) => ({ files, isAtStart: false })),
];

for (const size of [1, 2, 3])
  onLinux(`a cluster of ${size} survives one outage after another`, async (t) => {
    const random = new Seeded(SEED * 10 + size);
    const failing = await FailingCluster.start(t, size, true);
    const ids = failing.cluster.nodes.map(({ id }) => id);
    for (const left = [...KINDS]; left.length > 0;) {
      const [kind] = left.splice(random.below(left.length), 1) as [(typeof KINDS)[number]];
      const first = random.below(size);
      const nodes = [...ids, ...ids].slice(first, first + 1 + random.below(size));
      const errno = random.pick(
        kind.files === FILES.values && !kind.isAtStart ? ['EIO'] : ['EIO', 'EBADMSG', 'ESTALE'],
      );
      const outage: Outage = { ...kind, nodes, errno, failsOpen: random.chance(0.5) };
      t.log(JSON.stringify(outage));
      t.timeout(280_000);
      await failing.survive(outage);
    }
  });

onLinux('a node keeps its store during a long outage, while the others fail over', async (t) => {
  const failing = await FailingCluster.start(t, 3, false);
  const meanwhile = (): Promise<unknown> => Promise.all([failing.overwrite(), sleep(PERSISTENT_AFTER_MS + 5_000)]);
  await failing.survive({ nodes: ['n1'], files: FILES.tables, errno: 'EIO', isAtStart: false, meanwhile });
});

onLinux('two nodes that wait for each other with an unreadable file resume when it can be read', async (t) => {
  const failing = await FailingCluster.start(t, 3, false);
  const isWaiting = async ({ http }: { readonly http: string }): Promise<boolean> =>
    /last copy/.test((await readinessAt(http))?.reason ?? '');
  const meanwhile = (): Promise<unknown> =>
    Promise.all(failing.cluster.nodes.slice(0, 2).map((node) => until(() => isWaiting(node))));
  await failing.survive({ nodes: ['n1', 'n2'], files: FILES.manifest, errno: 'EIO', isAtStart: false, meanwhile });
});

onLinux('a node whose table has a bad sector recovers from its peers', async (t) => {
  const failing = await FailingCluster.start(t, 3, false);
  const { cluster } = failing;
  await cluster.restart('n1');
  const table = basename(disk.storeFiles(cluster.nodes[0]!, '.ldb').at(-1)!);
  failing.fail('n1', { files: `store/${table}`, errno: 'EIO', sparesEnds: true });
  await (await cluster.admin()).scrub();
  const isWaiting = async (): Promise<boolean> =>
    /reports an error/.test((await readinessAt(cluster.nodes[0]!.http))?.reason ?? '');
  await until(async () => failing.damagedNodes().length > 0 || isWaiting());
  t.deepEqual(failing.damagedNodes(), [], 'a read that fails during a scrub is no damage at first');
  await until(() => disk.wasMovedAside(cluster.nodes[0]!));
  // The new store uses the same file names.
  failing.heal('n1');
  await failing.checkKeys();
  t.deepEqual(failing.damagedNodes(), ['n1']);
});
