/** Decides which cluster may replace a backup. */
import {
  decodeIdentity,
  encodeIdentity,
  IDENTITY_KEY,
  type ClusterIdentity,
} from '../../core/members/cluster-identity.js';
import type { Ballot } from '../../core/register/ballot.js';
import { OpWindow } from '../../core/register/op-window.js';
import { State } from '../../core/register/state.js';
import { versionOf } from '../../core/register/version.js';
import { decodeRecord, encodeRecord } from '../disk/record-codec.js';
import { hashOfManifest, type Manifest } from './manifest.js';
import { sha256, type BackupEntry } from './part-files.js';
import type { RecordReader } from './record-reader.js';

/** Resolves to undefined if the cluster has no identity and may not get one. */
export async function readIdentity(reader: RecordReader, mayCreate: boolean): Promise<ClusterIdentity | undefined> {
  let [entry] = await reader.read([IDENTITY_KEY]);
  if (entry === undefined && mayCreate) [entry] = await reader.read([IDENTITY_KEY], { createsIdentity: true });
  return entry && decodeIdentity(decodeRecord(entry.record).state!.value!);
}

/** Only the name can be compared if the backup has no identity. */
export function relationTo(
  backup: Manifest,
  { cluster, identity }: Pick<Manifest, 'cluster' | 'identity'>,
): 'own' | 'restored' | 'foreign' {
  if (identity?.restoredFrom.includes(hashOfManifest(backup)) === true) return 'restored';
  const isOwn = backup.cluster === cluster && (backup.identity === undefined || backup.identity.id === identity?.id);
  return isOwn ? 'own' : 'foreign';
}

/** Returns the identity of a restored cluster. It is not random, because each machine restores its own node. */
export function restoredIdentityEntry(backup: Manifest, cluster: string, ballot: Ballot): BackupEntry {
  const hash = hashOfManifest(backup);
  const id = sha256(JSON.stringify([hash, cluster])).slice(0, 16);
  const state = new State({
    version: versionOf(ballot, 0),
    value: encodeIdentity({ id, restoredFrom: [...(backup.identity?.restoredFrom ?? []), hash] }),
    encoding: 'bytes',
    expiresAt: 0,
    owner: null,
    blind: false,
    lww: false,
    window: OpWindow.EMPTY,
    windowFloor: 0,
  });
  return { key: IDENTITY_KEY, record: encodeRecord({ promised: ballot, accepted: ballot, state, maxOpTime: 0 }) };
}
