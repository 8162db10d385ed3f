/** An operating system lock on a file, which lasts until it is released or its process ends. */
import { mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { Level } from 'level';
import { errnoOf } from './disk-errors.js';
import { isLocked } from './store-failures.js';

export type FileLock =
  | { readonly state: 'acquired'; readonly release: () => Promise<void> }
  | { readonly state: 'in use' };

/** Node cannot lock files, so this opens an empty LevelDB database whose lock file is a link to `file`. */
export async function lockThroughLink(
  file: string,
  scratchPrefix: string,
  createLink: (target: string, path: string) => Promise<void>,
): Promise<FileLock> {
  const scratch = await mkdtemp(scratchPrefix);
  const removeScratch = (): Promise<void> => rm(scratch, { recursive: true, force: true }).catch(() => undefined);
  try {
    await createLink(file, join(scratch, 'LOCK'));
    const database = new Level(scratch);
    await database.open();
    return { state: 'acquired', release: () => database.close().finally(removeScratch) };
  } catch (error) {
    // POSIX reports another process's lock as one of these two.
    const isHeld = process.platform === 'win32' || ['EAGAIN', 'EACCES'].includes(errnoOf(error) ?? '');
    if (isLocked(error) && isHeld) return { state: 'in use' };
    throw error;
  } finally {
    // The lock outlives the database's files, so a killed process leaves none. Windows keeps them while they are open.
    await removeScratch();
  }
}
