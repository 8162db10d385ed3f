import test from 'ava';
import { relationTo, restoredIdentityEntry } from '../../../src/adapters/backup/backup-owner.js';
import { packManifest, unpackManifest, type Manifest } from '../../../src/adapters/backup/manifest.js';
import { decodeRecord } from '../../../src/adapters/disk/record-codec.js';
import { decodeIdentity } from '../../../src/core/members/cluster-identity.js';
import { fc } from '../../property-testing.js';

const BALLOT = { time: 1, node: 'backup', incarnation: '0123456789abcdef', sub: 0 };

interface Cluster extends Pick<Manifest, 'cluster' | 'identity'> {
  /** The backups from which it descends. */
  readonly sources: readonly Manifest[];
}

function backupOf({ cluster, identity }: Cluster, clock: number): Manifest {
  const manifest = { format: 1, cluster, identity, begunAt: '', endedAt: '', clock, keys: 0, bytes: 0, parts: [] };
  return unpackManifest(packManifest(manifest).bytes);
}

function restored(backup: Manifest, cluster: string, sources: readonly Manifest[]): Cluster {
  const { record } = restoredIdentityEntry(backup, cluster, BALLOT);
  return { cluster, identity: decodeIdentity(decodeRecord(record).state!.value!), sources: [...sources, backup] };
}

test('after any foundings and restores, a cluster may replace only its own backups and their sources', async (t) => {
  const step = fc.record({ name: fc.constantFrom('shop', 'shop-2'), from: fc.option(fc.nat(), { freq: 3 }) });
  await fc.assert(
    fc.property(fc.array(step, { minLength: 1, maxLength: 6 }), (steps) => {
      const made: { readonly owner: Cluster; readonly backup: Manifest }[] = [];
      for (const { name, from } of steps) {
        const source = from === null ? undefined : made[from % made.length];
        const owner =
          source === undefined
            ? { cluster: name, identity: { id: String(made.length), restoredFrom: [] }, sources: [] }
            : restored(source.backup, name, source.owner.sources);
        for (let count = 0; count < 2; count += 1) made.push({ owner, backup: backupOf(owner, made.length) });
      }
      // Restores of one backup under one name are the nodes of one cluster.
      const isSame = (a: Cluster, b: Cluster): boolean =>
        a === b || (a.cluster === b.cluster && a.sources.length > 0 && a.sources.at(-1) === b.sources.at(-1));
      for (const { owner: cluster } of made)
        for (const { owner, backup } of made) {
          const expected = isSame(owner, cluster) ? 'own' : 'foreign';
          t.is(relationTo(backup, cluster), cluster.sources.includes(backup) ? 'restored' : expected);
        }
    }),
  );
});

test('a backup without an identity is compared by name, and a cluster without one owns no backup that has one', (t) => {
  const older = { cluster: 'shop', sources: [] };
  const newer = { ...older, identity: { id: '1', restoredFrom: [] } };
  const backup = backupOf(older, 0);
  t.is(relationTo(backup, older), 'own');
  t.is(relationTo(backup, newer), 'own');
  t.is(relationTo(backup, { ...newer, cluster: 'other' }), 'foreign');
  t.is(relationTo(backup, restored(backup, 'other', [])), 'restored');
  t.is(relationTo(backupOf(newer, 0), older), 'foreign');
});
