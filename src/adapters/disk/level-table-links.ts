/**
 * Hard links to the tables of an open LevelDB database. They let the next start, or a salvage, verify the inputs of a
 * compaction that this process did not. They use the undo folder, which is free once the opening is confirmed, and
 * which every start empties.
 */
import { existsSync, linkSync, mkdirSync } from 'node:fs';
import { readdir, rm, rmdir } from 'node:fs/promises';
import { join } from 'node:path';
import { isDiskError } from './disk-errors.js';
import { fileName, type LevelManifest } from './level-manifest.js';
import { isIntact } from './level-table-check.js';
import { UNDO_FOLDER } from './level-undo.js';
import { PRIVATE_FOLDER, readIfExists } from './private-files.js';

/** Keeps a table's content after LevelDB deletes it, if the file system allows that. */
export function linkTable(folder: string, number: number): void {
  try {
    if (!existsSync(join(folder, UNDO_FOLDER))) mkdirSync(join(folder, UNDO_FOLDER), { mode: PRIVATE_FOLDER });
    linkSync(join(folder, fileName(number, 'ldb')), join(folder, tableLinkName(number)));
  } catch {
    // This process still verifies the table through its descriptor.
  }
}

export function unlinkTable(folder: string, number: number): Promise<void> {
  return rm(join(folder, tableLinkName(number)), { force: true });
}

export function removeEmptyUndo(folder: string): Promise<void> {
  return rmdir(join(folder, UNDO_FOLDER)).catch(() => undefined);
}

/** Returns the path of a link within the store's folder. */
export function tableLinkName(number: number): string {
  return join(UNDO_FOLDER, `${number}.table`);
}

/** Returns the numbers of the linked tables that a compaction has replaced. */
export async function replacedTables(folder: string, { tables }: LevelManifest): Promise<number[]> {
  const names = await readdir(join(folder, UNDO_FOLDER)).catch((error: unknown) => {
    if (isDiskError(error, 'missing')) return [];
    throw error;
  });
  const numbers = names.filter((name) => /^\d+\.table$/.test(name)).map((name) => Number.parseInt(name, 10));
  return numbers.filter((number) => !tables.has(number));
}

/** Throws if a compaction of an earlier process copied from a damaged table. */
export async function checkReplacedTables(folder: string, manifest: LevelManifest): Promise<void> {
  for (const number of await replacedTables(folder, manifest)) {
    const table = await readIfExists(join(folder, tableLinkName(number)));
    if (table !== undefined && !isIntact(table))
      throw new Error(`corruption: ${fileName(number, 'ldb')} does not match its checksums, and has been compacted`);
  }
}
