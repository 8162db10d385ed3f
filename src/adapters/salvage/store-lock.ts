/** Tests or takes the lock of a LevelDB database without opening the database or changing its data files. */
import { existsSync } from 'node:fs';
import { symlink } from 'node:fs/promises';
import { resolve } from 'node:path';
import { Level } from 'level';
import { lockThroughLink } from '../disk/file-lock.js';
import { isLocked } from '../disk/store-failures.js';

/** Whether another process holds the lock. With these options, LevelDB takes its lock and then fails. */
export function isStoreInUse(store: string): Promise<boolean> {
  return new Level(store, { createIfMissing: false, errorIfExists: true }).open().then(() => false, isLocked);
}

/**
 * Takes the lock of `store`, using a temporary folder whose path starts with `scratch`. Unlike a pid file, this also
 * detects a node that is still starting or runs in another container. Returns the release, or `in use`.
 */
export async function lockStore(store: string, scratch: string): Promise<(() => Promise<void>) | 'in use'> {
  const file = resolve(store, 'LOCK');
  const noRelease = (): Promise<void> => Promise.resolve();
  // No process can hold a lock file that is missing or unreadable.
  if (!existsSync(file)) return noRelease;
  return lockThroughLink(file, scratch, symlink).then(
    (lock) => (lock.state === 'acquired' ? lock.release : lock.state),
    // Any other failure is expected for a read-only source, or a file system without symbolic links.
    (error: unknown) => (isLocked(error) ? 'in use' : noRelease),
  );
}
