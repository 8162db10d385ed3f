/**
 * Makes the opening of a LevelDB database reversible. LevelDB replays and deletes its logs while it opens, and starts
 * to compact, before anything can check the result. It appends to none of the files that it found, so hard links to
 * them preserve the previous state at almost no cost. The links are valid while they include CURRENT, which is
 * therefore linked last and removed first.
 */
import { constants } from 'node:fs';
import { copyFile, link, mkdir, readdir, rename, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { isDiskError } from './disk-errors.js';
import { checkLogs, logNumberOf } from './level-log-check.js';
import { CURRENT, readManifest, type LevelManifest } from './level-manifest.js';
import { PRIVATE_FOLDER, readIfExists, sizeIfExists, syncFile, syncFolder } from './private-files.js';

export const UNDO_FOLDER = 'undo';
const DATA_FILE = /^(\d+\.(log|ldb|sst)|MANIFEST-\d+)$/;

/** Preserves the files of a closed database. */
export async function saveUndo(folder: string, { logNumber }: LevelManifest): Promise<void> {
  const undo = join(folder, UNDO_FOLDER);
  await mkdir(undo, { mode: PRIVATE_FOLDER });
  for (const name of await dataFilesIn(folder)) {
    // If LevelDB fails to list a log that the manifest does not know, it may reuse the name and truncate the file.
    const preserve = (logNumberOf(name) ?? 0) > logNumber ? copyDurably : linkOrCopy;
    await preserve(join(folder, name), join(undo, name));
  }
  await syncFolder(undo);
  await linkOrCopy(join(folder, CURRENT), join(undo, CURRENT));
  await syncFolder(undo);
  await syncFolder(folder);
}

/** Accepts the database as it is now. This must precede the first write. */
export async function discardUndo(folder: string): Promise<void> {
  const undo = join(folder, UNDO_FOLDER);
  if ((await sizeIfExists(join(undo, CURRENT))) !== undefined) {
    await rm(join(undo, CURRENT));
    await syncFolder(undo);
  }
  await rm(undo, { recursive: true, force: true });
}

/** Returns a closed database to the preserved state. If this is interrupted, the next start completes it. */
export async function applyUndo(folder: string): Promise<void> {
  const undo = join(folder, UNDO_FOLDER);
  const preserved = await dataFilesIn(undo);
  for (const name of preserved) {
    const [from, to] = [join(undo, name), join(folder, name)];
    if (((await sizeIfExists(to)) ?? -1) >= (await stat(from)).size) continue;
    await rm(to, { force: true });
    await linkOrCopy(from, to);
  }
  await syncFolder(folder);
  await rename(join(undo, CURRENT), join(folder, CURRENT));
  await syncFolder(folder);
  await discardUndo(folder);
  await removeNewFiles(folder, preserved);
}

/** Removes a closed database that was created by this start and has had no write. */
export async function undoCreation(folder: string): Promise<void> {
  // A log without a CURRENT file counts as damage, and so does a CURRENT file without its manifest.
  await removeNewFiles(
    folder,
    (await dataFilesIn(folder)).filter((name) => name.startsWith('MANIFEST')),
  );
  await rm(join(folder, CURRENT), { force: true });
  await removeNewFiles(folder, []);
}

/** Whether an earlier process ended after LevelDB had opened the database, and before anything was written to it. */
export async function needsUndo(folder: string): Promise<boolean> {
  const undo = join(folder, UNDO_FOLDER);
  const preserved = await readIfExists(join(undo, CURRENT));
  const current = preserved && (await readIfExists(join(folder, CURRENT)));
  if (current === undefined || preserved?.equals(current)) return false;
  // An older release ignores the links, and may have used the database since.
  return (await lastSequenceIn(folder)) <= (await lastSequenceIn(undo));
}

async function lastSequenceIn(folder: string): Promise<number> {
  return (await checkLogs(folder, await readManifest(folder))).lastSequence;
}

/**
 * Deletes the data files that are not in `old`, except non-empty logs. This process has written nothing yet, so such a
 * log must have been copied into the folder.
 */
async function removeNewFiles(folder: string, old: readonly string[]): Promise<void> {
  for (const name of await dataFilesIn(folder)) {
    const path = join(folder, name);
    if (!old.includes(name) && (logNumberOf(name) === undefined || (await stat(path)).size === 0)) await rm(path);
  }
}

async function dataFilesIn(folder: string): Promise<string[]> {
  return (await readdir(folder)).filter((name) => DATA_FILE.test(name));
}

async function linkOrCopy(from: string, to: string): Promise<void> {
  try {
    await link(from, to);
  } catch (error) {
    // Linux reports a file system without hard links as EPERM.
    if (!isDiskError(error, 'unsupported', 'denied')) throw error;
    await copyDurably(from, to);
  }
}

/** Copies through a temporary name, so that an interrupted copy is not taken for the file. */
async function copyDurably(from: string, to: string): Promise<void> {
  const beside = `${to}.tmp`;
  await copyFile(from, beside, constants.COPYFILE_FICLONE);
  await syncFile(beside);
  await rename(beside, to);
}
