/** Stores a backup in a folder. A later backup to the same folder is incremental: it writes only new part files. */
import { mkdir, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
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
 * new manifest does not list are then deleted. Damaged part files are rewritten.
 */
export async function saveBackup(folder: string, files: AsyncIterable<BackupFile>): Promise<WrittenPartTotals> {
  await mkdir(folder, { recursive: true, mode: PRIVATE_FOLDER });
  const kept = new Set<string>([MANIFEST_FILE]);
  const written = { parts: 0, bytes: 0 };
  const save = async (file: BackupFile): Promise<void> => {
    const isLast = file.name === MANIFEST_FILE;
    kept.add(file.name);
    // The part files must be durable before the manifest that lists them.
    if (isLast) await syncFolder(folder);
    else if (await hasIntactFile(folder, file.name)) return;
    await writeFileAtomic(join(folder, file.name), file.bytes);
    if (isLast) return;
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
  await syncFolder(folder);
  for (const name of await readdir(folder)) {
    const isOurs = isPartName(name.replace(/\.\d+\.tmp$/, ''));
    if (isOurs && !kept.has(name)) await rm(join(folder, name), { force: true });
  }
  return written;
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
