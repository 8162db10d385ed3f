/** File helpers that restrict data to the owning user: mode 0700 for folders and 0600 for files. */
import { randomInt } from 'node:crypto';
import { statSync, type BigIntStats } from 'node:fs';
import { chmod, open, readdir, readFile, rename, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { isDiskError } from './disk-errors.js';

export const PRIVATE_FOLDER = 0o700;
export const PRIVATE_FILE = 0o600;
const GROUP_AND_OTHER_BITS = 0o077;

/**
 * Recursively removes group and other permissions. Owner permissions are unchanged. Skips symbolic links, whose targets
 * may be outside the folder, and subfolders that this user cannot read, such as a volume's `lost+found`.
 */
export async function makePrivate(folder: string): Promise<void> {
  await restrictToOwner(folder);
  for (const entry of await readdir(folder, { withFileTypes: true })) {
    const path = join(folder, entry.name);
    if (entry.isFile()) await restrictToOwner(path).catch(ignoreInaccessible);
    else if (entry.isDirectory()) await makePrivate(path).catch(ignoreInaccessible);
  }
}

/** Opening the store finds the damaged files that matter. Those in a `damaged-…` folder must not prevent a start. */
function ignoreInaccessible(error: unknown): void {
  if (!isDiskError(error, 'denied', 'missing', 'io', 'corrupt')) throw error;
}

/** Removes group and other permissions from a file or folder. */
export async function restrictToOwner(path: string): Promise<void> {
  try {
    const { mode } = await stat(path);
    if ((mode & GROUP_AND_OTHER_BITS) !== 0) await chmod(path, mode & 0o7777 & ~GROUP_AND_OTHER_BITS);
  } catch (error) {
    // Ignore files that belong to another user, are on a read-only file system or were deleted.
    if (!isDiskError(error, 'denied', 'missing')) throw error;
  }
}

/** Returns undefined if the file does not exist. */
export function readIfExists(file: string): Promise<Buffer | undefined> {
  return readFile(file).catch((error: unknown) => {
    if (isDiskError(error, 'missing')) return undefined;
    throw error;
  });
}

/** Returns undefined if the file does not exist. */
export async function sizeIfExists(file: string): Promise<number | undefined> {
  try {
    return (await stat(file)).size;
  } catch (error) {
    if (isDiskError(error, 'missing')) return undefined;
    throw error;
  }
}

/** Unlike `existsSync`, throws if the file system cannot tell. Use it before creating or overwriting a file. */
export function exists(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false }) !== undefined;
}

/**
 * Writes a private file atomically by syncing a temporary file and renaming it. `content` may be a function of the new
 * file's stats. It replaces whatever is at the path, so a file that users manage needs user-files.ts instead.
 */
export async function writeFileAtomic(
  file: string,
  content: string | Uint8Array | ((created: BigIntStats) => string | Promise<string>),
): Promise<void> {
  // Use a random suffix instead of the PID, because one process may write the same file concurrently.
  const beside = `${file}.${randomInt(2 ** 47)}.tmp`;
  try {
    const handle = await open(beside, 'w', PRIVATE_FILE);
    try {
      await handle.writeFile(
        typeof content === 'function' ? await content(await handle.stat({ bigint: true })) : content,
      );
      await handle.sync();
    } finally {
      await handle.close();
    }
    await rename(beside, file);
  } catch (error) {
    await rm(beside, { force: true });
    throw error;
  }
}

/** Syncs a folder so that file creations and renames in it are durable. Windows refuses that with EPERM. */
export async function syncFolder(folder: string): Promise<void> {
  if (process.platform !== 'win32') await syncFile(folder);
}

export async function syncFile(path: string): Promise<void> {
  const handle = await open(path, 'r');
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}
