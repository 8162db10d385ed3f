/** Tells the errors after which a storage operation may be repeated from those after which the node must exit. */
import { TransientFailure } from '../../core/storage/transient-failure.js';
import { CodecError } from '../wire/codec-error.js';
import { innermostMessage, isDiskFull } from './store-failures.js';

/** EMFILE and ENFILE, as libuv, glibc and musl word them. LevelDB's errors have no error code. */
const NO_DESCRIPTORS = /too many open files|file table overflow|no file descriptors available/i;
/** Errors that LevelDB gets from opening or mapping a file, never from a sync. See also {@link NO_DESCRIPTORS}. */
const OPEN_FAILURE_PATTERN = /: (cannot allocate memory|out of memory|permission denied)$/i;
const MISSING_FILE_PATTERN = /no such file or directory/i;

/**
 * Returns whether a failed write can be retried: either a file or folder could not be opened, or the disk is full. Even
 * a sync that fails on a full disk is safe, because reopening the store writes LevelDB's log to a new table and starts
 * a new value file, so nothing relies on the unsynced data.
 */
export function isTransientWriteError(error: unknown): boolean {
  const [call, reason] = [systemCallOf(error), innermostMessage(error)];
  if (isDiskFull(error)) return true;
  if (call !== undefined) return call === 'open' && !MISSING_FILE_PATTERN.test(reason);
  return isFromLevelDb(reason) && (NO_DESCRIPTORS.test(reason) || OPEN_FAILURE_PATTERN.test(reason));
}

/** Whether the system failed a read. Damage and a missing file are not transient. */
export function isTransientReadError(error: unknown): boolean {
  const reason = innermostMessage(error);
  const isSystemError = systemCallOf(error) !== undefined || isFromLevelDb(reason);
  return isSystemError && !(error instanceof CodecError) && !MISSING_FILE_PATTERN.test(reason);
}

export function transientFailure(
  folder: string,
  action: 'read' | 'write' | 'be reopened',
  cause: unknown,
): TransientFailure {
  const reason = innermostMessage(cause);
  const remedy = NO_DESCRIPTORS.test(reason)
    ? 'Close connections or raise the limit on open files (ulimit -n)'
    : isDiskFull(cause)
      ? 'Free some disk space'
      : 'Check the disk, its permissions and the free memory';
  const message = `The store in ${folder} cannot ${action}: ${reason}. No data was lost. ${remedy}; the node then resumes.`;
  return new TransientFailure(message, cause);
}

function isFromLevelDb(reason: string): boolean {
  return reason.startsWith('IO error: ');
}

function systemCallOf(error: unknown): string | undefined {
  return error instanceof Error ? ((error as NodeJS.ErrnoException).syscall ?? systemCallOf(error.cause)) : undefined;
}
