/** Produces and reads a backup as a sequence of files: the part files first, then the manifest. */
import { isIdempotencyRecordKey, isReservedKey } from '../../core/idempotency/idempotency-record.js';
import type { Micros } from '../../core/register/ballot.js';
import { CodecError } from '../wire/codec-error.js';
import {
  FORMAT,
  FORMAT_WITH_OVERRIDES,
  MANIFEST_FILE,
  packManifest,
  unpackManifest,
  type ManifestPart,
  type Manifest,
} from './manifest.js';
import {
  splitIntoParts,
  isIntact,
  packPart,
  PART_BYTES,
  unpackPart,
  type BackupEntry,
  type BackupFile,
} from './part-files.js';
import { compareKeys } from '../../core/scan/key-range.js';

/**
 * How many part files are compressed and hashed concurrently. This leaves one of the four threads in Node's thread pool
 * free for writing files.
 */
const PACKING_CONCURRENCY = 3;

interface PackedPart {
  readonly file: BackupFile;
  readonly listed: ManifestPart;
}

interface BackupContents extends Pick<Manifest, 'cluster' | 'identity'> {
  /** The backup's entries, in key order. */
  readonly entries: AsyncIterable<readonly BackupEntry[]>;
  /** Consumed after `entries`. Each of these replaces any earlier entry of its key. */
  readonly overrides?: AsyncIterable<readonly BackupEntry[]> | undefined;
  /** Returns the highest clock value that any node has reported. */
  readonly clock: () => Micros;
  /** Is asked after the last entry. */
  readonly hasIdempotencyRecords: () => boolean;
  /** Replicas that did not respond for some keys. The set grows while `entries` is consumed. */
  readonly missing: ReadonlySet<string>;
}

export async function* generateBackupFiles(
  { cluster, identity, entries, overrides, clock, hasIdempotencyRecords, missing }: BackupContents,
  partBytes = PART_BYTES,
): AsyncGenerator<BackupFile, void, undefined> {
  const begunAt = new Date().toISOString();
  const parts: ManifestPart[] = [];
  async function* pack(pages: BackupContents['entries'], isOverriding: boolean): AsyncGenerator<BackupFile> {
    const packing: Promise<PackedPart>[] = [];
    const oldest = async (): Promise<BackupFile> => {
      const { file, listed } = await packing.shift()!;
      parts.push(listed);
      return file;
    };
    for await (const read of splitIntoParts(pages, partBytes)) {
      const next = isOverriding
        ? packAndDescribePart(lastOfEachKey(read), parts.length + packing.length)
        : packAndDescribePart(read);
      // If an earlier step fails, this part is never awaited.
      next.catch(() => undefined);
      if (packing.push(next) === PACKING_CONCURRENCY) yield await oldest();
    }
    while (packing.length > 0) yield await oldest();
  }
  const sum = (count: (part: ManifestPart) => number): number => parts.reduce((all, part) => all + count(part), 0);
  yield* pack(entries, false);
  const copied = sum(({ keys }) => keys);
  const copiedParts = parts.length;
  if (overrides !== undefined) yield* pack(overrides, true);
  const overriding = sum(({ keys }) => keys) - copied;
  yield packManifest({
    format: parts.length > copiedParts ? FORMAT_WITH_OVERRIDES : FORMAT,
    cluster,
    identity,
    begunAt,
    endedAt: new Date().toISOString(),
    clock: clock(),
    missing: [...missing].sort(),
    keys: copied,
    ...(overriding > 0 && { overrides: overriding }),
    hasIdempotencyRecords: hasIdempotencyRecords(),
    bytes: sum(({ bytes }) => bytes),
    parts,
  });
}

async function packAndDescribePart(entries: readonly BackupEntry[], position?: number): Promise<PackedPart> {
  const file = await packPart({ entries, position });
  const [first, last] = [entries[0]!.key, entries.at(-1)!.key];
  return { file, listed: { file: file.name, bytes: file.bytes.length, keys: countUserKeys(entries), first, last } };
}

export function countUserKeys(entries: readonly BackupEntry[]): number {
  return entries.filter(({ key }) => !isReservedKey(key)).length;
}

function lastOfEachKey(entries: readonly BackupEntry[]): BackupEntry[] {
  return [...new Map(entries.map((entry) => [entry.key, entry])).values()].sort((a, b) => compareKeys(a.key, b.key));
}

export interface BackupReadResult {
  readonly manifest: Manifest;
  /** One message per damaged, missing or unlisted part file. Empty if the backup is intact. */
  readonly problems: readonly string[];
}

/**
 * Reads a backup and passes the entries of each intact part file to `take`. A later entry of a key replaces an earlier
 * one. Throws {@link CodecError} if the manifest is missing or damaged, because completeness cannot be checked then.
 */
export async function readBackup(
  files: AsyncIterable<BackupFile>,
  take: (entries: readonly BackupEntry[]) => Promise<void>,
): Promise<BackupReadResult> {
  const intactFiles = new Set<string>();
  const damaged = new Set<string>();
  /**
   * Overriding parts that arrived before the parts they must follow, by position. Files can arrive out of order,
   * because `tar c` archives a folder in any order.
   */
  const early = new Map<number, BackupFile>();
  let taken = 0;
  let manifest: Manifest | undefined;
  for await (const file of files) {
    if (file.name === MANIFEST_FILE) manifest = unpackManifest(file.bytes);
    else if (!isIntact(file)) damaged.add(file.name);
    else if (!intactFiles.has(file.name)) {
      intactFiles.add(file.name);
      for (let next: BackupFile | undefined = file; next !== undefined; next = early.get(taken)) {
        const { entries, position = taken } = await unpackPart(next);
        if (position !== taken) early.set(position, next);
        else {
          await take(entries);
          early.delete(taken);
          taken += 1;
        }
      }
    }
  }
  if (manifest === undefined) throw new CodecError(`The backup is truncated: it ends without ${MANIFEST_FILE}`);
  const listed = new Set(manifest.parts.map(({ file }) => file));
  const lacking = manifest.parts.filter(({ file }) => !intactFiles.has(file));
  const foreign = [...intactFiles].filter((name) => !listed.has(name));
  return {
    manifest,
    problems: [
      ...lacking.map(
        (part) => `${part.file} is ${damaged.has(part.file) ? 'damaged' : 'missing'}: ${describePartKeys(part)}`,
      ),
      ...foreign.map((name) => `${name} belongs to another backup`),
    ],
  };
}

function describePartKeys({ keys, first, last }: ManifestPart): string {
  if (isIdempotencyRecordKey(last)) return 'idempotency records';
  return `${keys} keys from ${JSON.stringify(first)} to ${JSON.stringify(last)}`;
}
