/** Stores a backup in a folder. A later backup to the same folder is incremental: it writes only new part files. */
import { mkdir, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { retryableRefusal } from '../../core/errors.js';
import { PRIVATE_FOLDER, readIfExists, syncFolder, writeFileAtomic } from '../disk/private-files.js';
import { MANIFEST_FILE, unpackManifest, type Manifest } from './manifest.js';
import { isPartName, isIntact, type BackupFile } from './part-files.js';

/** The number and size of the part files that a backup wrote, excluding those reused from the previous backup. */
interface WrittenPartTotals {
  readonly parts: number;
  /** Total size of the written part files. */
  readonly bytes: number;
}

/**
 * Saves a backup to a folder. The previous backup there stays valid until the manifest is replaced; part files that the
 * new manifest does not list are then deleted. Damaged part files are rewritten. The caller holds the folder's lock
 * (folder-lock.ts).
 */
export async function saveBackup(folder: string, files: AsyncIterable<BackupFile>): Promise<WrittenPartTotals> {
  await mkdir(folder, { recursive: true, mode: PRIVATE_FOLDER });
  const kept = new Set<string>();
  const written = { parts: 0, bytes: 0 };
  const save = async (file: BackupFile): Promise<void> => {
    if (file.name === MANIFEST_FILE) return commit(folder, file, kept);
    kept.add(file.name);
    if (await hasIntactFile(folder, file.name)) return;
    await writeFileAtomic(join(folder, file.name), file.bytes);
    written.parts += 1;
    written.bytes += file.bytes.length;
  };
  // Each file is saved while the next one is produced.
  let saving = Promise.resolve();
  try {
    for await (const file of files) {
      await saving;
      saving = save(file);
      saving.catch(() => undefined);
    }
  } finally {
    await saving;
  }
  return written;
}

/** Replaces the manifest, and deletes the files of earlier and killed backups. */
async function commit(folder: string, manifest: BackupFile, parts: ReadonlySet<string>): Promise<void> {
  // The part files must be durable before the manifest that lists them.
  await syncFolder(folder);
  const names = await readdir(folder);
  // Some file systems do not enforce the lock.
  if (names.filter((name) => parts.has(name)).length < parts.size) {
    const cause = `Another process, probably a second backup, deleted files of this backup from ${folder}`;
    throw retryableRefusal('UNAVAILABLE', `${cause}. This backup was not completed. Run it again.`);
  }
  await writeFileAtomic(join(folder, MANIFEST_FILE), manifest.bytes);
  await syncFolder(folder);
  for (const name of names) {
    if (name === MANIFEST_FILE || parts.has(name)) continue;
    const finalName = name.replace(/\.\d+\.tmp$/, '');
    if (isPartName(finalName) || finalName === MANIFEST_FILE) await rm(join(folder, name), { force: true });
  }
}

/**
 * Yields the backup's files, or nothing if the folder has no manifest. Throws a CodecError if the manifest is damaged.
 */
export async function* readBackupFiles(folder: string): AsyncGenerator<BackupFile, void, undefined> {
  const manifest = await readBackupFile(folder, MANIFEST_FILE);
  if (manifest === undefined) return;
  for (const { file } of unpackManifest(manifest.bytes).parts) {
    const part = await readBackupFile(folder, file);
    if (part !== undefined) yield part;
    else if ((await readIfExists(join(folder, MANIFEST_FILE)))?.equals(manifest.bytes) === false)
      throw retryableRefusal('UNAVAILABLE', `The backup in ${folder} was replaced while it was read. Try again.`);
  }
  yield manifest;
}

/** Returns undefined if the folder has no completed backup. Throws a CodecError if the manifest is damaged. */
export async function readFolderManifest(folder: string): Promise<Manifest | undefined> {
  const file = await readBackupFile(folder, MANIFEST_FILE);
  return file && unpackManifest(file.bytes);
}

async function hasIntactFile(folder: string, name: string): Promise<boolean> {
  const file = await readBackupFile(folder, name);
  return file !== undefined && isIntact(file);
}

async function readBackupFile(folder: string, name: string): Promise<BackupFile | undefined> {
  const bytes = await readIfExists(join(folder, name));
  return bytes && { name, bytes };
}
