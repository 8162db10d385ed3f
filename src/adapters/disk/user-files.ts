/**
 * Writes a file whose path a user chose or may have prepared, such as an export, the cluster file or a key. The result
 * is that of a shell's `>`, except that a new file is private, and a regular file changes only once the new content is
 * complete.
 */
import { randomInt } from 'node:crypto';
import { constants, createReadStream, createWriteStream, type Stats } from 'node:fs';
import { access, open, readlink, rename, rm, stat, truncate, writeFile, type FileHandle } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, dirname, isAbsolute, join, sep } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { isDiskError } from './disk-errors.js';
import { PRIVATE_FILE } from './private-files.js';

type Content = string | AsyncIterable<string>;

/**
 * Follows symbolic links, also dangling ones, and writes directly into a pipe or device. An existing file keeps its
 * mode and owner, and a new one is private.
 */
export async function writeUserFile(path: string, content: Content): Promise<void> {
  const old = await stat(path).catch((error: unknown) => {
    if (!isDiskError(error, 'missing')) throw error;
    return undefined;
  });
  // A file without a name can be reached through /dev/fd.
  if (old !== undefined && (!old.isFile() || old.nlink === 0)) return writeFile(path, content);
  const target = await followLinks(path);
  // A file may be writable although it cannot be replaced: its folder is not, it is another user's, or it is a mount.
  const canOverwrite = old !== undefined && (await succeeds(access(target, constants.W_OK)));
  const canRename = !canOverwrite || (await succeeds(access(dirname(target), constants.W_OK)));
  const draft = `${canRename ? target : join(tmpdir(), basename(target))}.${randomInt(2 ** 47)}.tmp`;
  const handle = await open(draft, 'wx', PRIVATE_FILE);
  try {
    let isAlike = false;
    try {
      await writeFile(handle, content);
      isAlike = old !== undefined && canRename && (await copyPermissions(old, handle));
      await handle.sync();
    } finally {
      await handle.close();
    }
    if (!canOverwrite) await rename(draft, target);
    else if (!isAlike || !(await succeeds(rename(draft, target)))) await overwrite(target, draft);
  } finally {
    await rm(draft, { force: true });
  }
}

/** Unlike `realpath`, also follows a dangling link. Paths are not normalized, because `..` may follow a link. */
async function followLinks(path: string): Promise<string> {
  const next = await readlink(path).catch((error: unknown) => {
    if ((error as NodeJS.ErrnoException).code !== 'EINVAL' && !isDiskError(error, 'missing')) throw error;
    return undefined;
  });
  if (next === undefined) return path;
  return followLinks(isAbsolute(next) ? next : dirname(path) + sep + next);
}

/** Returns whether the draft now has the old owner, group and mode. It never admits a group that the old file did not. */
async function copyPermissions(old: Stats, draft: FileHandle): Promise<boolean> {
  const created = await draft.stat();
  // Most users and some file systems cannot change an owner, so only the result counts.
  if (created.gid !== old.gid) await succeeds(draft.chown(-1, old.gid));
  if (created.uid !== old.uid) await succeeds(draft.chown(old.uid, -1));
  const { uid, gid } = await draft.stat();
  const commonBits = old.mode & (old.mode >> 3) & 0o7;
  const mode = gid === old.gid ? old.mode & 0o777 : (old.mode & 0o700) | (commonBits << 3) | commonBits;
  return (await succeeds(draft.chmod(mode))) && uid === old.uid && gid === old.gid;
}

/** Extends the file first, so that a full disk leaves the old content. */
async function overwrite(file: string, draft: string): Promise<void> {
  const [{ size: oldSize }, { size }] = await Promise.all([stat(file), stat(draft)]);
  const copyFrom = (start: number): Promise<void> =>
    pipeline(createReadStream(draft, { start }), createWriteStream(file, { flags: 'r+', start, flush: true }));
  try {
    await copyFrom(oldSize);
  } catch (error) {
    await truncate(file, oldSize);
    throw error;
  }
  await copyFrom(0);
  await truncate(file, size);
}

/** Returns false if the call is not allowed or not possible here. Throws if the disk fails. */
async function succeeds(call: Promise<void>): Promise<boolean> {
  try {
    await call;
    return true;
  } catch (error) {
    if (isDiskError(error, 'io', 'corrupt', 'full')) throw error;
    return false;
  }
}
