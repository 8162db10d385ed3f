/**
 * Stands in for birth times on systems that do not report them. Without the `statx` system call, libuv reports a file's
 * ctime as its birth time, and writing or renaming the identity file changes that. A stamp file is an empty file that
 * is created with each identity file and never touched again, so its ctime stays its time of creation. No copy can
 * preserve a ctime, so copies are still detected (docs/protocol.md rule 2e).
 */
import { open, readdir, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { isDiskError } from './disk-errors.js';
import { PRIVATE_FILE, syncFolder } from './private-files.js';

const STAMP_FILE_PATTERN = /^identity\.\d+\.stamp$/;

/** The name includes the identity file's inode, so the previous stamp file stays valid until the rename. */
function stampFileName(inode: bigint): string {
  return `identity.${inode}.stamp`;
}

/** Returns the creation time of the stamp file for this identity file, or undefined if it has none. */
export async function stampFileTime(folder: string, inode: bigint): Promise<bigint | undefined> {
  try {
    return (await stat(join(folder, stampFileName(inode)), { bigint: true })).ctimeNs;
  } catch (error) {
    if (isDiskError(error, 'missing')) return undefined;
    throw error;
  }
}

/** Durably creates the stamp file for a new identity file, and returns its creation time. */
export async function createStampFile(folder: string, inode: bigint): Promise<bigint> {
  const file = join(folder, stampFileName(inode));
  await rm(file, { force: true });
  const handle = await open(file, 'wx', PRIVATE_FILE);
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
  await syncFolder(folder);
  return (await stat(file, { bigint: true })).ctimeNs;
}

export async function hasStampFiles(folder: string): Promise<boolean> {
  return (await readdir(folder)).some((name) => STAMP_FILE_PATTERN.test(name));
}

/** Removes the stamp files of earlier identity files. */
export async function removeOldStampFiles(folder: string, current: bigint): Promise<void> {
  for (const name of await readdir(folder))
    if (STAMP_FILE_PATTERN.test(name) && name !== stampFileName(current)) await rm(join(folder, name), { force: true });
}
