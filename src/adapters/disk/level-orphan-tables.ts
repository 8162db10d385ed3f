/**
 * A LevelDB compaction that runs out of space leaves its output on the disk. LevelDB deletes it only at the end of the
 * next opening, which itself needs space.
 */
import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { LevelDatabase } from './level-database.js';
import { logNumberOf } from './level-log-check.js';
import { readManifest } from './level-manifest.js';
import { sizeIfExists } from './private-files.js';

/** Covers a new manifest and the file system's own blocks. */
const OPENING_SPARE_BYTES = 512 * 1024;

/** Returns the numbers of the tables that an open database uses. */
export function tablesInUse(database: LevelDatabase): number[] {
  return Array.from(database.getProperty('leveldb.sstables').matchAll(/^ (\d+):\d+\[/gm), ([, id]) => Number(id));
}

/**
 * Deletes a closed database's orphaned table files: those that are neither in the manifest nor in `inUse`, the tables
 * in use when it was last open.
 */
export async function deleteLeftoverTables(folder: string, inUse: readonly number[]): Promise<void> {
  for (const name of await unlistedTables(folder))
    if (!inUse.includes(Number.parseInt(name, 10))) await rm(join(folder, name));
}

/** Returns the free space needed to close the database and open it again, which turns its logs into a table. */
export async function bytesToReopen(folder: string): Promise<number> {
  const logs = (await readdir(folder)).filter((name) => logNumberOf(name) !== undefined);
  const bytes = (await sizeOf(folder, logs)) - (await sizeOf(folder, await unlistedTables(folder)));
  return Math.max(0, bytes + OPENING_SPARE_BYTES);
}

async function unlistedTables(folder: string): Promise<string[]> {
  const { tables } = await readManifest(folder);
  return (await readdir(folder)).filter((name) => /^\d+\.ldb$/.test(name) && !tables.has(Number.parseInt(name, 10)));
}

async function sizeOf(folder: string, names: readonly string[]): Promise<number> {
  let bytes = 0;
  for (const name of names) bytes += (await sizeIfExists(join(folder, name))) ?? 0;
  return bytes;
}
