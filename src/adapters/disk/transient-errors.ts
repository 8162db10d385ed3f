/** Tells the errors after which a storage operation may be repeated from those after which the node must exit. */
import { TransientFailure } from '../../core/storage/transient-failure.js';
import { errnoOf, innermostMessage, isDiskError, isFromLevelDb, systemCallOf } from './disk-errors.js';
import { descriptorAdvice, isStoreDamage } from './store-failures.js';

/**
 * Returns whether a failed write can be retried: either a file or folder could not be opened, or the disk is full. Even
 * a sync that fails on a full disk is safe, because reopening the store writes LevelDB's log to a new table and starts
 * a new value file, so nothing relies on the unsynced data.
 */
export function isTransientWriteError(error: unknown): boolean {
  const call = systemCallOf(error);
  if (isDiskError(error, 'full')) return true;
  if (call !== undefined) return call === 'open' && !isDiskError(error, 'missing');
  // LevelDB does not name the call. It gets these errors from opening or mapping a file, never from a sync.
  return isFromLevelDb(error) && (isDiskError(error, 'descriptors', 'memory') || errnoOf(error) === 'EACCES');
}

/** Whether the system failed a read. Damage and a missing file are not transient. */
export function isTransientReadError(error: unknown): boolean {
  const isSystemError = systemCallOf(error) !== undefined || isFromLevelDb(error);
  return isSystemError && !isStoreDamage(error) && !isDiskError(error, 'missing');
}

export function transientFailure(
  folder: string,
  action: 'read' | 'write' | 'be reopened',
  cause: unknown,
): TransientFailure {
  const reason = innermostMessage(cause);
  const remedy = isDiskError(cause, 'descriptors')
    ? `${descriptorAdvice(folder, cause)}, or close connections`
    : isDiskError(cause, 'full')
      ? 'Free some disk space'
      : 'Check the disk, its permissions and the free memory';
  const message = `The store in ${folder} cannot ${action}: ${reason}. No data was lost. ${remedy}; the node then resumes.`;
  return new TransientFailure(message, cause);
}
