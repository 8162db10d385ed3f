/**
 * Classifies the errors of file system calls by errno. An error's `code` is not enough: libuv has no name for EBADMSG,
 * EUCLEAN, EDQUOT and others, and LevelDB passes on only the C library's text.
 */
import { constants } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { isError } from '../../core/errors.js';

/**
 * - `io`: the device failed. In a read, that may be a bad sector or, on btrfs and ZFS, a wrong checksum.
 * - `corrupt`: the file system's own metadata is damaged.
 * - `unreachable`: the device or the file server is gone, which says nothing about the stored data.
 * - `full`: the disk or a quota is exhausted.
 * - `descriptors`, `memory`: the process or the system has run out of these.
 * - `busy`: the call was interrupted, or another process has the file.
 * - `denied`: permissions or a read-only mount forbid the call.
 * - `missing`: the file does not exist.
 * - `unsupported`: the file system cannot do this, at least not for this file.
 */
export type DiskErrorKind =
  | 'io'
  | 'corrupt'
  | 'unreachable'
  | 'full'
  | 'descriptors'
  | 'memory'
  | 'busy'
  | 'denied'
  | 'missing'
  | 'unsupported';

/**
 * Each errno's kind, and its text in glibc, then in musl and macOS where they differ. Every other errno means a wrong
 * path or argument, and says nothing about the stored data.
 */
const ERRNOS = {
  EIO: ['io', 'Input/output error', 'I/O error'],
  // Linux's block layer reports a medium error and a failed integrity check as these two.
  ENODATA: ['io', 'No data available'],
  EILSEQ: ['io', 'Invalid or incomplete multibyte or wide character', 'Illegal byte sequence'],
  // ext4, XFS and F2FS report a wrong checksum and an invalid structure as these two.
  EBADMSG: ['corrupt', 'Bad message'],
  EUCLEAN: ['corrupt', 'Structure needs cleaning'],
  ESTALE: ['unreachable', 'Stale file handle', 'Stale NFS file handle'],
  ETIMEDOUT: ['unreachable', 'Connection timed out', 'Operation timed out'],
  ENOTCONN: ['unreachable', 'Transport endpoint is not connected', 'Socket not connected', 'Socket is not connected'],
  ENXIO: ['unreachable', 'No such device or address', 'Device not configured'],
  ENODEV: ['unreachable', 'No such device'],
  ENOSPC: ['full', 'No space left on device'],
  EDQUOT: ['full', 'Disk quota exceeded', 'Quota exceeded', 'Disc quota exceeded'],
  EMFILE: ['descriptors', 'Too many open files', 'No file descriptors available'],
  ENFILE: ['descriptors', 'Too many open files in system'],
  ENOMEM: ['memory', 'Cannot allocate memory', 'Out of memory'],
  EAGAIN: ['busy', 'Resource temporarily unavailable'],
  EINTR: ['busy', 'Interrupted system call'],
  EBUSY: ['busy', 'Device or resource busy', 'Resource busy'],
  ETXTBSY: ['busy', 'Text file busy'],
  EACCES: ['denied', 'Permission denied'],
  EPERM: ['denied', 'Operation not permitted'],
  EROFS: ['denied', 'Read-only file system'],
  ENOENT: ['missing', 'No such file or directory'],
  ENOTSUP: ['unsupported', 'Operation not supported', 'Not supported'],
  ENOSYS: ['unsupported', 'Function not implemented'],
  EXDEV: ['unsupported', 'Invalid cross-device link', 'Cross-device link'],
  EMLINK: ['unsupported', 'Too many links'],
  ENOLCK: ['unsupported', 'No locks available'],
} as const satisfies { readonly [name: string]: readonly [DiskErrorKind, string, ...string[]] };

type Errno = keyof typeof ERRNOS;

const NAMES = Object.keys(ERRNOS) as Errno[];
/** Node lacks EUCLEAN, which only Linux has. */
const NUMBERS: { readonly [name in Errno]?: number } = {
  ...constants.errno,
  ...(process.platform === 'linux' && { EUCLEAN: 117 }),
};

/** Node's names for the calls that change no data. */
const READING_CALLS = ['open', 'read', 'stat', 'lstat', 'fstat', 'scandir'];

/** The delay before each repetition of a failed read. A controller may need a moment to recover from a reset. */
const REREAD_DELAYS_MS = [0, 1_000];

/** Returns the name of the root cause's errno, if it has a {@link DiskErrorKind}. */
export function errnoOf(error: unknown): Errno | undefined {
  const root: NodeJS.ErrnoException | undefined = causeChain(error).at(-1);
  if (root === undefined) return undefined;
  const { errno, code, message } = root;
  // On Windows, libuv has its own numbers, which match none of NUMBERS.
  if (errno !== undefined) return NAMES.find((name) => name === code || NUMBERS[name] === Math.abs(errno));
  const text = message.replace(/^.*: /s, '').toLowerCase();
  return NAMES.find((name) => name === code || ERRNOS[name].slice(1).some((one) => one.toLowerCase() === text));
}

export function isDiskError(error: unknown, ...kinds: readonly DiskErrorKind[]): boolean {
  const errno = errnoOf(error);
  return errno !== undefined && kinds.includes(ERRNOS[errno][0]);
}

/** Whether the disk or its file system failed the call. Such an error may pass, so it is no proof of damage. */
export function isDeviceError(error: unknown): boolean {
  return isDiskError(error, 'io', 'corrupt', 'unreachable');
}

/** Whether the error means that stored bytes cannot be read. It must not be the error of a write or a sync. */
export function isUnreadable(error: unknown): boolean {
  return isDiskError(error, 'io', 'corrupt');
}

/** Like {@link isUnreadable}, for an operation that also writes. */
export function isFailedRead(error: unknown): boolean {
  return (
    isDiskError(error, 'corrupt') || (isDiskError(error, 'io') && READING_CALLS.includes(systemCallOf(error) ?? ''))
  );
}

/** Repeats a read that finds its data unreadable. */
export async function withRereads<T>(read: () => Promise<T>): Promise<T> {
  for (const delayMs of REREAD_DELAYS_MS) {
    try {
      return await read();
    } catch (error) {
      if (!isUnreadable(error)) throw error;
    }
    await sleep(delayMs);
  }
  return read();
}

/** Returns the call that failed, unless LevelDB made it. */
export function systemCallOf(error: unknown): string | undefined {
  return causeChain(error).findLast((one) => one.syscall !== undefined)?.syscall;
}

/** Whether a system call failed inside LevelDB. */
export function isFromLevelDb(error: unknown): boolean {
  return innermostMessage(error).startsWith('IO error: ');
}

/**
 * Returns the root cause's message, which abstract-level hides behind "Database failed to open". Names an errno that
 * libuv calls unknown.
 */
export function innermostMessage(error: unknown): string {
  const [message, errno] = [causeChain(error).at(-1)?.message ?? String(error), errnoOf(error)];
  if (errno === undefined) return message;
  return message.replace(/^unknown[^:]*: unknown[^,]*/i, `${errno}: ${ERRNOS[errno][1].toLowerCase()}`);
}

export function causeChain(error: unknown): NodeJS.ErrnoException[] {
  const errors: Error[] = [];
  for (let one = error; isError(one) && errors.length < 8; one = one.cause) errors.push(one);
  return errors;
}
