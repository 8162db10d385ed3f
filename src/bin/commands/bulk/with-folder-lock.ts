import { setTimeout as sleep } from 'node:timers/promises';
import { tryLockFolder, type FolderLock } from '../../../adapters/backup/folder-lock.js';
import { innermostMessage } from '../../../adapters/disk/disk-errors.js';
import { invalidArgument } from '../../../core/errors.js';
import type { Output } from '../../terminal/output.js';
import { startProgress, type Progress } from '../../terminal/progress.js';

const POLL_MS = 250;

/** Waits until no other process writes to the backup folder, and excludes them while `write` runs. */
export async function withFolderLock<T>(folder: string, output: Output, write: () => Promise<T>): Promise<T> {
  const lock = await waitForLock(folder, output);
  if (lock.state === 'unsupported')
    output.warning(`${folder} cannot be locked (${lock.reason}). Never run two backups to it at the same time.`);
  try {
    return await write();
  } finally {
    if (lock.state === 'acquired') await lock.release();
  }
}

async function waitForLock(folder: string, output: Output): Promise<FolderLock> {
  const since = performance.now();
  let progress: Progress | undefined;
  try {
    for (;;) {
      const lock = await tryLockFolder(folder);
      if (lock.state !== 'in use') return lock;
      if (progress === undefined) output.note(`Waiting for another command that writes to ${folder}.`);
      progress ??= startProgress('waiting', undefined, 's', 1_000);
      progress.update(performance.now() - since);
      await sleep(POLL_MS);
    }
  } catch (error) {
    const message = `The folder ${folder} cannot be written: ${innermostMessage(error)}. Nothing was changed.`;
    throw invalidArgument(`${message} Check it, or choose another folder.`, error);
  } finally {
    progress?.stop();
  }
}
