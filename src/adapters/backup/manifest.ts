/** The manifest lists a backup's part files. It is written last, so its presence marks the backup as complete. */
import type { ClusterIdentity } from '../../core/members/cluster-identity.js';
import type { Micros } from '../../core/register/ballot.js';
import { CodecError } from '../wire/codec-error.js';
import { isPartName, sha256, type BackupFile } from './part-files.js';

export interface Manifest {
  readonly format: number;
  /** Name of the cluster. */
  readonly cluster: string;
  /** Absent if the cluster had none, and in backups of older releases. */
  readonly identity?: ClusterIdentity | undefined;
  /**
   * When the backup started. It contains every write acknowledged before then, unless the write was stored only on
   * replicas listed in {@link missing}.
   */
  readonly begunAt: string;
  readonly endedAt: string;
  /** The highest node clock at the end of the backup, in microseconds since the Unix epoch. */
  readonly clock: Micros;
  /**
   * Replicas that did not respond for some keys. Writes stored only on them are not backed up. Absent in older backups.
   */
  readonly missing?: readonly string[];
  /** The number of keys in the copy, before any overriding parts. */
  readonly keys: number;
  /** The number of user keys in overriding parts, which are the last of `parts`. Absent if there is none. */
  readonly overrides?: number;
  /** False if a node could not list them. Absent in the backups of older releases, which have none. */
  readonly hasIdempotencyRecords?: boolean;
  /** Total size of the backup's part files, in bytes. */
  readonly bytes: number;
  readonly parts: readonly ManifestPart[];
}

export interface ManifestPart {
  readonly file: string;
  readonly bytes: number;
  readonly keys: number;
  readonly first: string;
  readonly last: string;
}

export const MANIFEST_FILE = 'backup.json';
export const FORMAT = 1;
/** Used only for a backup with overriding parts, so that older releases can restore every other backup. */
export const FORMAT_WITH_OVERRIDES = 2;

export function packManifest(manifest: Manifest): BackupFile {
  return { name: MANIFEST_FILE, bytes: new TextEncoder().encode(formatManifest(manifest)) };
}

/** Throws {@link CodecError} if the manifest is damaged or has an unsupported format version. */
export function unpackManifest(bytes: Uint8Array): Manifest {
  const text = new TextDecoder().decode(bytes);
  let found: (Manifest & { checksum?: string }) | null;
  try {
    found = JSON.parse(text) as typeof found;
  } catch (cause) {
    throw new CodecError(`${MANIFEST_FILE} is damaged`, { cause });
  }
  const { checksum: _, ...manifest } = found ?? ({} as Manifest & { checksum?: string });
  if (formatManifest(manifest) !== text) throw new CodecError(`${MANIFEST_FILE} is damaged`);
  if (manifest.format !== FORMAT && manifest.format !== FORMAT_WITH_OVERRIDES)
    throw new CodecError(
      `${MANIFEST_FILE} has format ${manifest.format}; this version of Fulcrum reads ${FORMAT} and ${FORMAT_WITH_OVERRIDES}`,
    );
  if (!manifest.parts.every(({ file }) => isPartName(file)))
    throw new CodecError(`${MANIFEST_FILE} lists an invalid part file name`);
  return manifest;
}

export function hashOfManifest(manifest: Manifest): string {
  return sha256(JSON.stringify(manifest));
}

function formatManifest(manifest: Manifest): string {
  return `${JSON.stringify({ ...manifest, checksum: hashOfManifest(manifest) }, null, 2)}\n`;
}
