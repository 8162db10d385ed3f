/** Classifies every errno that Linux documents for the calls of a node, as Node and as LevelDB report it. */
import { readFileSync } from 'node:fs';
import { constants } from 'node:os';
import { getSystemErrorMap } from 'node:util';
import { runInNewContext } from 'node:vm';
import test from 'ava';
import {
  errnoOf,
  innermostMessage,
  isDiskError,
  isFailedRead,
  type DiskErrorKind,
} from '../../../src/adapters/disk/disk-errors.js';
import { isStoreDamage, openFailure } from '../../../src/adapters/disk/store-failures.js';
import { isTransientReadError, isTransientWriteError } from '../../../src/adapters/disk/transient-errors.js';
import { systemError } from './system-error.js';

/**
 * The ERRORS sections of access, chmod, close, copy_file_range, fcntl, flock, fsync, getdents, link, lseek, mkdir, mmap,
 * open, read, rename, rmdir, sendfile, stat, statfs, statx, truncate, unlink and write in the Linux manual, and the
 * errors that file systems and the block layer add.
 */
const KINDS: Record<DiskErrorKind | 'none', string> = {
  io: 'EIO ENODATA EILSEQ',
  corrupt: process.platform === 'linux' ? 'EBADMSG EUCLEAN' : 'EBADMSG',
  unreachable: 'ESTALE ETIMEDOUT ENOTCONN ENXIO ENODEV',
  full: 'ENOSPC EDQUOT',
  descriptors: 'EMFILE ENFILE',
  memory: 'ENOMEM',
  busy: 'EAGAIN EWOULDBLOCK EINTR EBUSY ETXTBSY',
  denied: 'EACCES EPERM EROFS',
  missing: 'ENOENT',
  unsupported: 'ENOTSUP ENOSYS EXDEV EMLINK ENOLCK',
  none:
    'EBADF EDEADLK EDESTADDRREQ EEXIST EFAULT EFBIG EINVAL EISDIR ELOOP ENAMETOOLONG ENOTDIR ENOTEMPTY ' +
    'EOVERFLOW EPIPE ESPIPE',
};

/** What `strerror` returns in glibc, musl and macOS, where one of them differs from libuv. */
const TEXTS = {
  EIO: ['Input/output error', 'I/O error'],
  EBADMSG: ['Bad message'],
  EUCLEAN: ['Structure needs cleaning'],
  EDQUOT: ['Disk quota exceeded', 'Quota exceeded', 'Disc quota exceeded'],
  EMFILE: ['Too many open files', 'No file descriptors available'],
  ENFILE: ['Too many open files in system'],
  ENOMEM: ['Cannot allocate memory', 'Out of memory'],
  EBUSY: ['Device or resource busy', 'Resource busy'],
  ESTALE: ['Stale file handle', 'Stale NFS file handle'],
  ENOLCK: ['No locks available'],
};

const kindsOf = (error: Error): string[] =>
  Object.keys(KINDS).filter((kind) => isDiskError(error, kind as DiskErrorKind));
const levelError = (text: string, code = 'LEVEL_IO_ERROR'): Error =>
  new Error('Database failed to open', {
    cause: Object.assign(new Error(`IO error: /data: bad message/000005.ldb: ${text}`), { code }),
  });

for (const [kind, names] of Object.entries(KINDS))
  test(`${names} have the kind ${kind}`, (t) => {
    for (const name of names.split(' ')) {
      const [read, open, sync] = [systemError(name, 'read'), systemError(name, 'open'), systemError(name, 'fsync')];
      t.deepEqual(kindsOf(new Error('wrapped', { cause: read })), kind === 'none' ? [] : [kind], name);
      t.deepEqual(
        {
          isFailedRead: [isFailedRead(read), isFailedRead(sync)],
          isTransientRead: isTransientReadError(read),
          isTransientWrite: [isTransientWriteError(open), isTransientWriteError(sync)],
          isStoreDamage: isStoreDamage(read),
        },
        {
          isFailedRead: [kind === 'io' || kind === 'corrupt', kind === 'corrupt'],
          isTransientRead: kind !== 'missing',
          isTransientWrite: [kind !== 'missing', kind === 'full'],
          // One failed read proves nothing.
          isStoreDamage: false,
        },
        name,
      );
    }
  });

test("an error has the same kind on Windows, where libuv's numbers are not those of `os.constants`", (t) => {
  for (const name of Object.values(KINDS).join(' ').split(' ')) {
    const error = systemError(name, 'open');
    if (error.code === 'UNKNOWN') continue;
    t.deepEqual(kindsOf(Object.assign(systemError(name, 'open'), { errno: -4058 })), kindsOf(error), name);
  }
});

test("LevelDB's text maps to the same errno with every C library", (t) => {
  for (const [name, texts] of Object.entries(TEXTS))
    for (const text of texts) t.is(errnoOf(levelError(text)), name as ReturnType<typeof errnoOf>);
  for (const name of ['ENOSPC', 'EACCES', 'EPERM', 'EROFS', 'ENOENT', 'EAGAIN'] as const)
    t.is(errnoOf(levelError(getSystemErrorMap().get(-constants.errno[name])![1])), name);
  for (const text of ['No error information', 'Remote I/O error']) t.is(errnoOf(levelError(text)), undefined);
});

test('LevelDB may repeat a write only after an error that no sync returns, or on a full disk', (t) => {
  const isTransient = (text: string): boolean => isTransientWriteError(levelError(text));
  t.true(['Too many open files', 'Out of memory', 'Permission denied', 'Quota exceeded'].every(isTransient));
  t.false(['Input/output error', 'Read-only file system', 'Bad message', 'Stale file handle'].some(isTransient));
  t.false(isFailedRead(levelError('Input/output error')));
});

test('a real error is classified, and a message names the errno that libuv does not know', (t) => {
  t.is(errnoOf(t.throws(() => readFileSync(new URL('absent', import.meta.url)))), 'ENOENT');
  t.is(innermostMessage(systemError('EDQUOT', 'write')), 'EDQUOT: disk quota exceeded, write');
  t.regex(openFailure('f', systemError('EDQUOT', 'mkdir')).message, /the disk is full/);
});

test('a file system without locks is not taken for a running node', (t) => {
  t.regex(openFailure('f', levelError('No locks available', 'LEVEL_LOCKED')).message, /opened: .*No locks available/);
  t.regex(openFailure('f', levelError('Permission denied', 'LEVEL_LOCKED')).message, /in use by another process/);
});

test('an error of another realm is classified, as Node’s own errors are under Jest', (t) => {
  const cause: unknown = runInNewContext(`Object.assign(new Error('no such file'), { code: 'ENOENT' })`);
  for (const error of [cause, new Error('failed', { cause })]) t.true(isDiskError(error, 'missing'));
});
