/** A node's data is for the user that runs it and for nobody else: folders 0700, files 0600. */
import { randomInt } from 'node:crypto';
import type { BigIntStats, Dirent } from 'node:fs';
import { chmod, open, readdir, readFile, rename, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';

export const PRIVATE_FOLDER = 0o700;
export const PRIVATE_FILE = 0o600;
const OTHERS = 0o077;

/** Takes from others what they may do with a folder and with what is in it. What its owner may do stays. */
export async function makePrivate(folder: string): Promise<void> {
  await closeToOthers(folder);
  const inside = await readdir(folder, { recursive: true, withFileTypes: true });
  for (const entry of inside.filter(isOwn)) await closeToOthers(join(entry.parentPath, entry.name));
}

/** A link says nothing of what it leads to. */
function isOwn(entry: Dirent): boolean {
  return entry.isFile() || entry.isDirectory();
}

/** Takes from others what they may do with this file or folder. */
export async function closeToOthers(path: string): Promise<void> {
  try {
    const { mode } = await stat(path);
    if ((mode & OTHERS) !== 0) await chmod(path, mode & 0o7777 & ~OTHERS);
  } catch (error) {
    // A file of another user is for that user to close; one that is gone needs no closing.
    const { code = '' } = error as NodeJS.ErrnoException;
    if (!['EPERM', 'EROFS', 'ENOENT'].includes(code)) throw error;
  }
}

/** undefined: there is no such file. */
export function readIfThere(file: string): Promise<Buffer | undefined> {
  return readFile(file).catch((error: unknown) => {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  });
}

/**
 * Writes a file for this user alone: beside it, synced and renamed, so that readers see the old content or the new one,
 * never a part. `content` may be made from what the file system says of the new file.
 */
export async function writeFileAtomic(
  file: string,
  content: string | Uint8Array | ((created: BigIntStats) => string),
): Promise<void> {
  // Not the id of the process: one process may write a file twice at once.
  const beside = `${file}.${randomInt(2 ** 47)}.tmp`;
  try {
    const handle = await open(beside, 'w', PRIVATE_FILE);
    try {
      await handle.writeFile(typeof content === 'function' ? content(await handle.stat({ bigint: true })) : content);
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

/** A name in a folder is durable when the folder is. */
export async function syncFolder(folder: string): Promise<void> {
  const handle = await open(folder, 'r');
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}
