/** Chooses records in a node's value files, and flips one bit in each. */
import { constants } from 'node:fs';
import { open, readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { decodeRecord } from '../../src/adapters/disk/record-codec.js';
import { ENTRY_HEAD_BYTES, entryAt, keyEndOf, keyOfEntry, recordOfEntry } from '../../src/adapters/disk/value-entry.js';
import { hashText } from '../../src/core/util/hash.js';
import { compareBallots, type Ballot } from '../../src/core/register/ballot.js';
import type { SeededRandom } from '../measure/seeded-random.js';

export interface NodeFolder {
  readonly id: string;
  readonly dataFolder: string;
}

/** An intact entry of a value file. */
export interface StoredEntry {
  readonly key: string;
  readonly path: string;
  readonly offset: number;
  readonly length: number;
  readonly accepted: Ballot;
}

/** A bit that was inverted. `file` is an absolute path, `offset` is in bytes, and `bit` is from 0 to 7. */
export interface FlippedBit {
  readonly key: string;
  readonly file: string;
  readonly offset: number;
  readonly bit: number;
}

/** Limits the memory used to decompress a damaged entry. Every valid record is smaller. */
const RECORD_BYTES_MAX = 64 * 1024 * 1024;

/**
 * Returns the node's entries that may be damaged without destroying a key. Each key is assigned to one node, so
 * concurrent calls for different nodes never share a key. Another node must also hold an intact copy that is as new.
 */
export async function redundantEntries(node: NodeFolder, nodes: readonly NodeFolder[]): Promise<StoredEntry[]> {
  const ids = nodes.map(({ id }) => id).sort();
  const isAssigned = (key: string): boolean => ids[(hashText(key) >>> 0) % ids.length] === node.id;
  const own = await newestEntries(node.dataFolder, isAssigned);
  const copied = new Set<string>();
  for (const other of nodes) {
    if (other.id === node.id || copied.size === own.size) continue;
    for (const [key, { accepted }] of await newestEntries(other.dataFolder, (one) => own.has(one)))
      if (compareBallots(accepted, own.get(key)!.accepted) >= 0) copied.add(key);
  }
  return [...own.values()].filter(({ key }) => copied.has(key));
}

/**
 * Returns the last intact entry of each selected key. A running node locks LevelDB, so this cannot tell whether the key
 * has since been deleted or given a small value.
 */
export async function newestEntries(
  dataFolder: string,
  isSelected: (key: string) => boolean = () => true,
): Promise<Map<string, StoredEntry>> {
  const store = join(dataFolder, 'store');
  const listed = (await readdir(store, { withFileTypes: true }).catch(ignoreMissingFile)) ?? [];
  const names = listed.filter((one) => one.isFile() && /^\d+\.val$/.test(one.name)).map(({ name }) => name);
  const newest = new Map<string, StoredEntry>();
  for (const name of names.sort((a, b) => Number.parseInt(a, 10) - Number.parseInt(b, 10))) {
    const path = join(store, name);
    const content = (await readFile(path).catch(ignoreMissingFile)) ?? Buffer.alloc(0);
    for (let offset = 0; offset + ENTRY_HEAD_BYTES < content.length;) {
      const entry = intactEntryAt(content, offset, path);
      if (entry !== undefined && isSelected(entry.key)) newest.set(entry.key, entry);
      // The length of a damaged entry may be wrong, so the next entry is searched byte by byte.
      offset += entry?.length ?? 1;
    }
  }
  return newest;
}

function intactEntryAt(content: Buffer, offset: number, path: string): StoredEntry | undefined {
  const length = content.readUInt32LE(offset);
  if (length <= ENTRY_HEAD_BYTES || offset + length > content.length) return undefined;
  const entry = entryAt(content, offset);
  if (keyEndOf(entry) >= length) return undefined;
  const key = keyOfEntry(entry);
  try {
    const encoded = recordOfEntry(key, entry, { file: 0, offset, length, recordBytes: RECORD_BYTES_MAX });
    return { key, path, offset, length, accepted: decodeRecord(encoded).accepted };
  } catch {
    return undefined;
  }
}

/** Flips one bit in each of `count` entries, or in all if there are fewer. Yields each bit once it is written. */
export async function* flipBitsIn(
  entries: readonly StoredEntry[],
  count: number,
  random: SeededRandom,
): AsyncGenerator<FlippedBit> {
  const left = [...entries].sort((a, b) => (a.key < b.key ? -1 : 1));
  for (let flipped = 0; flipped < count && left.length > 0;) {
    const at = random.below(left.length);
    const { key, path, offset, length } = left[at]!;
    left[at] = left.at(-1)!;
    left.pop();
    const chosen = { key, file: path, offset: offset + random.below(length), bit: random.below(8) };
    if (!(await invert(chosen))) continue;
    flipped += 1;
    yield chosen;
  }
}

/**
 * Flips the bit in its file. Returns false if the byte no longer exists, for example because the node has
 * garbage-collected the file.
 */
async function invert({ file, offset, bit }: FlippedBit): Promise<boolean> {
  const handle = await open(file, constants.O_RDWR | constants.O_NOFOLLOW).catch(ignoreMissingFile);
  if (handle === undefined) return false;
  try {
    const { buffer, bytesRead } = await handle.read(Buffer.alloc(1), 0, 1, offset);
    if (bytesRead === 1) await handle.write(Buffer.of(buffer[0]! ^ (1 << bit)), 0, 1, offset);
    return bytesRead === 1;
  } finally {
    await handle.close();
  }
}

function ignoreMissingFile(error: unknown): undefined {
  if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
}
