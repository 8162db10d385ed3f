/**
 * A backup part file holds compressed records in key order and is named after its SHA-256 hash. Key hashes determine
 * the boundaries (content-defined chunking), so adding, changing or deleting a key affects only the part that contains
 * it.
 */
import { createHash, subtle } from 'node:crypto';
import { hashText } from '../../core/util/hash.js';
import { ENTRY_HEAD_BYTES } from '../../core/log/entry.js';
import { PayloadReader, PayloadWriter } from '../../core/log/payload.js';
import { compress, decompress } from './part-compression.js';

export interface BackupEntry {
  readonly key: string;
  /** The record in the nodes' versioned disk format (adapters/disk/record-codec), or {@link DELETED_RECORD}. */
  readonly record: Uint8Array;
}

export type BackupPages = AsyncIterable<readonly BackupEntry[]>;

/** In an overriding part, the record of a key that has no value any more. */
export const DELETED_RECORD = new Uint8Array(0);

interface Part {
  readonly entries: readonly BackupEntry[];
  /** Set in an overriding part, whose entries replace earlier ones: the number of parts to apply before it. */
  readonly position?: number | undefined;
}

/** One file of a backup: a part file (a compressed chunk of records) or the manifest. */
export interface BackupFile {
  readonly name: string;
  readonly bytes: Uint8Array;
}

/** Average uncompressed size of a part file. */
export const PART_BYTES = 4 * 1024 * 1024;
/** Maximum part size as a multiple of the average, because a part must fit in memory. About 2% of parts reach it. */
const MAX_SIZE_FACTOR = 4;
const KEY_HASH_RANGE = 2 ** 32;
/** The lengths that precede an entry's key and record. */
const LENGTH_PREFIXES_BYTES = 8;

export async function* splitIntoParts(
  entries: AsyncIterable<readonly BackupEntry[]>,
  partBytes: number,
): AsyncGenerator<readonly BackupEntry[]> {
  let part: BackupEntry[] = [];
  let bytes = 0;
  for await (const some of entries) {
    for (const entry of some) {
      part.push(entry);
      bytes += sizeOf(entry);
      // The chance that a record ends a part file is proportional to the record's size, so the files average
      // `partBytes` for any record size.
      const isLast = hashText(entry.key) / KEY_HASH_RANGE < sizeOf(entry) / partBytes;
      if (!isLast && bytes < partBytes * MAX_SIZE_FACTOR) continue;
      yield part;
      part = [];
      bytes = 0;
    }
  }
  if (part.length > 0) yield part;
}

export async function packPart({ entries, position }: Part): Promise<BackupFile> {
  const payload = new PayloadWriter(entries.reduce((sum, entry) => sum + sizeOf(entry) + LENGTH_PREFIXES_BYTES, 0));
  if (position !== undefined) {
    // Older releases see an empty part, and then refuse the manifest's format.
    payload.count(0);
    payload.count(position);
  }
  payload.count(entries.length);
  for (const { key, record } of entries) {
    payload.text(key);
    payload.blob(record);
  }
  const bytes = await compress(payload.end().subarray(ENTRY_HEAD_BYTES));
  // Unlike `sha256`, this hashes in the thread pool.
  return { name: partFileName(Buffer.from(await subtle.digest('SHA-256', bytes)).toString('hex')), bytes };
}

/** Decodes a part file. Verify the file with {@link isIntact} first. */
export async function unpackPart({ bytes }: BackupFile): Promise<Part> {
  const payload = new PayloadReader(await decompress(bytes));
  const count = payload.count();
  const [position, length] = count === 0 ? [payload.count(), payload.count()] : [undefined, count];
  return { position, entries: Array.from({ length }, () => ({ key: payload.text(), record: payload.blob()! })) };
}

export function isPartName(name: string): boolean {
  return /^[0-9a-f]{64}\.part$/.test(name);
}

/** Returns whether the file's content matches the hash in its name. */
export function isIntact({ name, bytes }: BackupFile): boolean {
  return partFileName(sha256(bytes)) === name;
}

export function sha256(data: Uint8Array | string): string {
  return createHash('sha256').update(data).digest('hex');
}

function partFileName(hash: string): string {
  return `${hash}.part`;
}

function sizeOf({ key, record }: BackupEntry): number {
  return key.length + record.length;
}
