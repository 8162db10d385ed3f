/**
 * Admits one writer to a backup folder, with an operating system lock on an empty file in it. Unlike a pid file or a
 * lease, that lock lasts exactly as long as its process, also between containers and on a network file system.
 */
import { link, mkdir, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { innermostMessage, isDiskError } from '../disk/disk-errors.js';
import { lockThroughLink, type FileLock } from '../disk/file-lock.js';
import { PRIVATE_FILE, PRIVATE_FOLDER } from '../disk/private-files.js';

/** Never deleted, because two processes could then lock different files of this name. */
export const LOCK_FILE = '.lock';

export type FolderLock = FileLock | { readonly state: 'unsupported'; readonly reason: string };

/** Creates the folder if needed. A process must not call this while it holds the lock, which that would release. */
export async function tryLockFolder(folder: string): Promise<FolderLock> {
  const file = resolve(folder, LOCK_FILE);
  await mkdir(folder, { recursive: true, mode: PRIVATE_FOLDER });
  try {
    await writeFile(file, '', { flag: 'a', mode: PRIVATE_FILE });
  } catch (error) {
    // Windows does not open a locked file.
    if (isDiskError(error, 'busy')) return { state: 'in use' };
    throw error;
  }
  // The first way needs a writable temporary folder and, on Windows, a privilege. The second needs hard links.
  return lockThroughLink(file, join(tmpdir(), 'fulcrum-lock-'), symlink)
    .catch(() => lockThroughLink(file, `${file}-`, link))
    .catch((error: unknown) => {
      if (isDiskError(error, 'io', 'corrupt', 'full', 'descriptors', 'memory', 'busy')) throw error;
      return { state: 'unsupported', reason: innermostMessage(error) };
    });
}
