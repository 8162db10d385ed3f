/** Tests or takes the lock of a LevelDB database without opening the database or changing its data files. */
import { existsSync } from 'node:fs';
import { mkdir, symlink } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { Level } from 'level';
import { isLocked } from '../disk/store-failures.js';

/** Whether another process holds the lock. With these options, LevelDB takes its lock and then fails. */
export function isStoreInUse(store: string): Promise<boolean> {
  return new Level(store, { createIfMissing: false, errorIfExists: true }).open().then(() => false, isLocked);
}

/**
 * Opens an empty database in `scratch` whose lock file is a link to that of `store`. Unlike a pid file, this also
 * detects a node that is still starting or runs in another container. Returns the release, or `in use`.
 */
export async function lockStore(store: string, scratch: string): Promise<(() => Promise<void>) | 'in use'> {
  const lock = resolve(store, 'LOCK');
  // No process can hold a lock file that is missing or unreadable.
  if (!existsSync(lock)) return () => Promise.resolve();
  await mkdir(scratch);
  const database = await symlink(lock, join(scratch, 'LOCK')).then(
    () => new Level(scratch),
    // Some file systems have no symbolic links.
    () => undefined,
  );
  // Any other failure is expected for a read-only source.
  if (await database?.open().then(() => false, isLocked)) return 'in use';
  return async () => database?.close();
}
