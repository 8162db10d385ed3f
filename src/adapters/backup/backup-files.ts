/** Produces and reads a backup as a sequence of files: the part files first, then the manifest. */
import { isReserved } from '../../core/idempotency-record.js';
import type { Micros } from '../../core/register/ballot.js';
import { CodecError } from '../wire/codec-error.js';
import { FORMAT, MANIFEST_FILE, packManifest, unpackManifest, type ListedPart, type Manifest } from './manifest.js';
import {
  splitIntoParts,
  isIntact,
  packPart,
  PART_BYTES,
  unpackPart,
  type BackupEntry,
  type BackupFile,
} from './part-files.js';

interface Contents {
  /** The name of the cluster. */
  readonly cluster: string;
  /** The backup's entries, in key order. */
  readonly entries: AsyncIterable<readonly BackupEntry[]>;
  /** Returns the highest clock value that any node has reported. */
  readonly clock: () => Micros;
  /** Replicas that did not respond for some keys. The set grows while `entries` is consumed. */
  readonly missing: ReadonlySet<string>;
}

export async function* backupOf(
  { cluster, entries, clock, missing }: Contents,
  partBytes = PART_BYTES,
): AsyncGenerator<BackupFile, void, undefined> {
  const begunAt = new Date().toISOString();
  const parts: ListedPart[] = [];
  for await (const part of splitIntoParts(entries, partBytes)) {
    const file = await packPart(part);
    const keys = part.filter(({ key }) => !isReserved(key)).length;
    parts.push({ file: file.name, bytes: file.bytes.length, keys, first: part[0]!.key, last: part.at(-1)!.key });
    yield file;
  }
  const sum = (count: (part: ListedPart) => number): number => parts.reduce((all, part) => all + count(part), 0);
  yield packManifest({
    format: FORMAT,
    cluster,
    begunAt,
    endedAt: new Date().toISOString(),
    clock: clock(),
    missing: [...missing].sort(),
    keys: sum(({ keys }) => keys),
    bytes: sum(({ bytes }) => bytes),
    parts,
  });
}

export interface ReadBackup {
  readonly manifest: Manifest;
  /** One message per damaged, missing or unlisted part file. Empty if the backup is intact. */
  readonly problems: readonly string[];
}

/**
 * Reads a backup and passes the entries of each intact part file to `take`. Throws {@link CodecError} if the manifest
 * is missing or damaged, because completeness cannot be checked without it.
 */
export async function readBackup(
  files: AsyncIterable<BackupFile>,
  take: (entries: readonly BackupEntry[]) => Promise<void>,
): Promise<ReadBackup> {
  const intactFiles = new Set<string>();
  const damaged = new Set<string>();
  let manifest: Manifest | undefined;
  for await (const file of files) {
    if (file.name === MANIFEST_FILE) manifest = unpackManifest(file.bytes);
    else if (isIntact(file)) {
      intactFiles.add(file.name);
      await take(await unpackPart(file));
    } else damaged.add(file.name);
  }
  if (manifest === undefined) throw new CodecError(`The backup is truncated: it ends without ${MANIFEST_FILE}`);
  const listed = new Set(manifest.parts.map(({ file }) => file));
  const lacking = manifest.parts.filter(({ file }) => !intactFiles.has(file));
  const foreign = [...intactFiles].filter((name) => !listed.has(name));
  return {
    manifest,
    problems: [
      ...lacking.map((part) => `${part.file} is ${damaged.has(part.file) ? 'damaged' : 'missing'}: ${keysOf(part)}`),
      ...foreign.map((name) => `${name} belongs to another backup`),
    ],
  };
}

function keysOf({ keys, first, last }: ListedPart): string {
  return `${keys} keys from ${JSON.stringify(first)} to ${JSON.stringify(last)}`;
}
