/** Fills a cluster's value files, and damages them. */
import { createHash } from 'node:crypto';
import { closeSync, cpSync, openSync, readdirSync, readFileSync, rmSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { Level } from 'level';
import type { ClusterNode, LocalCluster } from '../../../cluster/index.js';
import { RECORD_PREFIX, RECORDS_END } from '../../../src/adapters/disk/level-database.js';
import { decodePointer } from '../../../src/adapters/disk/value-pointer.js';
import type { Seeded } from '../../chaos/support/seeded.js';
import { putAll } from '../calls/client-helpers.js';

export const VALUE_BYTES = 2_000;
/** Lets no call fail only because the machine is busy. */
export const PATIENT = { timeoutMs: 30_000, attemptTimeoutMs: 10_000 };

export interface StoredEntry {
  readonly file: string;
  readonly offset: number;
  readonly length: number;
}

/** Every fourth value is compressible, so that flips also hit compressed entries. */
export function valueOf(key: string, generation = 0): Buffer {
  const hash = createHash('shake128', { outputLength: VALUE_BYTES }).update(`${key} ${generation}`).digest();
  return hash[0]! % 4 === 0 ? hash.fill(7, VALUE_BYTES / 4) : hash;
}

export function storeFiles({ folder }: Pick<ClusterNode, 'folder'>, ending: '.val' | '.ldb'): string[] {
  const names = readdirSync(join(folder, 'store')).filter((name) => name.endsWith(ending));
  return names.sort().map((name) => join(folder, 'store', name));
}

/** Stores the keys. They are all in value files once the nodes have stopped. */
export async function fill(cluster: LocalCluster, keys: readonly string[]): Promise<void> {
  // After a complete scrub, the first damage starts no background scrub for an hour.
  await (await cluster.admin()).scrub();
  const client = await cluster.connect(PATIENT);
  const entries = keys.map((key) => ({ key, value: valueOf(key) }));
  await putAll(client, entries, 'ALL');
  await client.close();
}

/** Reads a copy of the node's LevelDB, because opening it changes its files. */
async function inLevel<T>(folder: string, use: (level: Level<string, Buffer>) => Promise<T>): Promise<T> {
  const copy = `${folder}-copy`;
  try {
    cpSync(join(folder, 'store'), copy, { recursive: true, filter: (file) => !file.endsWith('.val') });
    const level = new Level<string, Buffer>(copy, { valueEncoding: 'buffer' });
    try {
      return await use(level);
    } finally {
      await level.close();
    }
  } finally {
    rmSync(copy, { recursive: true, force: true });
  }
}

/** Returns the live entry of each key of a stopped node. */
export async function entriesOf({ folder }: Pick<ClusterNode, 'folder'>): Promise<Map<string, StoredEntry>> {
  const records = await inLevel(folder, (level) => level.iterator({ gt: RECORD_PREFIX, lt: RECORDS_END }).all());
  const entries = new Map<string, StoredEntry>();
  for (const [prefixed, stored] of records) {
    const key = prefixed.slice(RECORD_PREFIX.length);
    const pointer = decodePointer(key, stored);
    if (pointer !== undefined)
      entries.set(key, { ...pointer, file: join(folder, 'store', `${String(pointer.file).padStart(6, '0')}.val`) });
  }
  return entries;
}

/** Flips one bit in place. One flip in five hits the entry's head or key, which are only a hundredth of it. */
export function flipBit({ file, offset, length }: StoredEntry, random: Seeded): void {
  const at = offset + random.below(random.chance(0.2) ? Math.min(length, 16) : length);
  const handle = openSync(file, 'r+');
  writeSync(handle, Buffer.of(readFileSync(file)[at]! ^ (1 << random.below(8))), 0, 1, at);
  closeSync(handle);
}

export function wasMovedAside({ folder }: Pick<ClusterNode, 'folder'>): boolean {
  return readdirSync(folder).some((name) => name.startsWith('damaged-'));
}
