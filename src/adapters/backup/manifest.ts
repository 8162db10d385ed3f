/** The manifest of a backup: the file that names all others. It is written last, so that without one there is no backup. */
import type { Micros } from '../../core/register/ballot.js';
import { CodecError } from '../wire/codec-error.js';
import { isPartName, sha256, type BackupFile } from './parts.js';

export interface Manifest {
  readonly format: number;
  /** Name of the cluster. */
  readonly cluster: string;
  /** Every write that was acknowledged before this is in it, but see {@link missing}. */
  readonly begunAt: string;
  readonly endedAt: string;
  /** What the clocks of the nodes said at the end, in microseconds since 1970. */
  readonly clock: Micros;
  /** Nodes without which some keys were read: a write that only they had is not in it. Older backups do not say. */
  readonly missing?: readonly string[];
  readonly keys: number;
  /** Size of all parts. */
  readonly bytes: number;
  readonly parts: readonly ListedPart[];
}

export interface ListedPart {
  readonly file: string;
  readonly bytes: number;
  readonly keys: number;
  readonly first: string;
  readonly last: string;
}

export const MANIFEST_FILE = 'backup.json';
export const FORMAT = 1;

export function packManifest(manifest: Manifest): BackupFile {
  return { name: MANIFEST_FILE, bytes: new TextEncoder().encode(textOf(manifest)) };
}

/** Throws {@link CodecError} where a byte is not as it was written, and for the format of a later version. */
export function unpackManifest(bytes: Uint8Array): Manifest {
  const text = new TextDecoder().decode(bytes);
  let found: (Manifest & { checksum?: string }) | null;
  try {
    found = JSON.parse(text) as typeof found;
  } catch (cause) {
    throw new CodecError(`${MANIFEST_FILE} is damaged`, { cause });
  }
  const { checksum: _, ...manifest } = found ?? ({} as Manifest & { checksum?: string });
  if (textOf(manifest) !== text) throw new CodecError(`${MANIFEST_FILE} is damaged`);
  if (manifest.format !== FORMAT)
    throw new CodecError(`${MANIFEST_FILE} has format ${manifest.format}; this version of Fulcrum reads ${FORMAT}`);
  if (!manifest.parts.every(({ file }) => isPartName(file)))
    throw new CodecError(`${MANIFEST_FILE} names files that are no parts`);
  return manifest;
}

function textOf(manifest: Manifest): string {
  return `${JSON.stringify({ ...manifest, checksum: sha256(JSON.stringify(manifest)) }, null, 2)}\n`;
}
