/** Converts LevelDB and file system failures to errors that state the effect on the data and the remedy. */
import { FulcrumError, messageOf, permanentRefusal } from '../../core/errors.js';
import { CodecError } from '../wire/codec-error.js';

/**
 * Reports corrupt stored data. The store was not modified. The remedy depends on the other nodes
 * (damaged-store-guard.ts).
 */
export class DamagedStore extends FulcrumError {}

/** Reports a write-ahead log that lacks acknowledged writes, of which no other node has a copy. */
export class TruncatedLog extends FulcrumError {
  /** @param marker - The file with which an operator accepts the loss. */
  constructor(folder: string, marker: string) {
    const message =
      `The write-ahead log in ${folder} was truncated, so it lacks acknowledged writes, and no other node has a copy. ` +
      'Nothing was changed. Put back the complete log files, or restore a backup. To start without those writes, ' +
      `create the empty file ${marker} and start the node again.`;
    super({ code: 'UNAVAILABLE', message, definite: true, retryable: false });
  }
}

/** Reports logged writes that build on a damaged record, of which no other node has a copy. */
export class UnreplayableWrites extends FulcrumError {
  /** @param marker - The file with which an operator accepts the loss. */
  constructor(keys: readonly string[], marker: string) {
    const message =
      `The write-ahead log has writes to ${keys.length} key(s), such as ${JSON.stringify(keys[0])}, whose stored records ` +
      'are damaged or in a missing value file, and no other node has a copy. Nothing was changed. Put back any missing ' +
      `files. To start without the values of those keys, create the empty file ${marker} and start the node again.`;
    super({ code: 'UNAVAILABLE', message, definite: true, retryable: false });
  }
}

/** Creates the error for damage that an earlier process recorded. */
export function recordedDamageError(message: string): DamagedStore {
  return new DamagedStore({ code: 'UNAVAILABLE', message, definite: true, retryable: false });
}

/** Creates the error for a store or folder that failed to open. The data is unchanged. */
export function openFailure(folder: string, cause: unknown): FulcrumError {
  if (cause instanceof DamagedStore || cause instanceof TruncatedLog || cause instanceof UnreplayableWrites)
    return cause;
  if (isDamage(cause)) {
    const message = `The store in ${folder} is damaged: ${innermostMessage(cause)}. It was not opened, and nothing in it was changed.`;
    return new DamagedStore({ code: 'UNAVAILABLE', message, definite: true, retryable: false }, { cause });
  }
  return permanentRefusal('UNAVAILABLE', openFailureMessage(folder, cause), cause);
}

/** Creates the error for a failed write. The write may still appear after a restart; acknowledged writes are kept. */
export function writeFailure(folder: string, cause: unknown): FulcrumError {
  const reason = isDiskFull(cause) ? 'the disk is full' : innermostMessage(cause);
  return new FulcrumError(
    {
      code: 'UNAVAILABLE',
      message:
        `The store in ${folder} could not write: ${reason}. Acknowledged writes are kept, this write may be stored, and ` +
        `further writes are rejected. ${isDiskFull(cause) ? 'Free some space' : 'Check the disk'}, then restart the node.`,
      definite: false,
      retryable: false,
    },
    { cause },
  );
}

export function readFailure(folder: string, cause: unknown): FulcrumError {
  return permanentRefusal(
    'UNAVAILABLE',
    `The store in ${folder} could not be read: ${innermostMessage(cause)}. Nothing was changed. Check the disk.`,
    cause,
  );
}

export function damagedRecord(key: string, cause: unknown): CodecError {
  const message = `The record of key ${JSON.stringify(key)} on this node's disk is damaged: ${messageOf(cause)}.`;
  return new CodecError(message, { cause });
}

/** Creates the error for a rollback to a store format that cannot hold a damaged record. */
export function unconvertibleRecord(key: string): Error {
  return new Error(
    `the record of key ${JSON.stringify(key)} is damaged, so the store cannot return to an older format. ` +
      'Start the node without FULCRUM_WIRE_VERSION, and run `npx fulcrum scrub` first',
  );
}

/** Linux reports a bad sector as EIO, and file systems with checksums report a mismatch as EIO or EBADMSG. */
export function isUnreadableSector(error: unknown): boolean {
  return codesOf(error).some((code) => code === 'EIO' || code === 'EBADMSG');
}

function openFailureMessage(folder: string, cause: unknown): string {
  const codes = codesOf(cause);
  const reason = innermostMessage(cause);
  if (isLocked(cause)) {
    return (
      `The store in ${folder} is in use by another process, probably a node that is still running. Nothing was changed. ` +
      'Stop that process or give this node another folder.'
    );
  }
  if (isReadOnly(codes, reason)) {
    return `The folder ${folder} cannot be written: ${reason}. Nothing was changed. Give this user write permission.`;
  }
  if (isDiskFull(cause)) {
    return `The store in ${folder} cannot be opened: the disk is full. Its data is unchanged. Free some space and start again.`;
  }
  return `The store in ${folder} cannot be opened: ${reason}. Its data is unchanged. Check the folder and the disk.`;
}

export function isLocked(cause: unknown): boolean {
  return codesOf(cause).includes('LEVEL_LOCKED');
}

/** The tables are verified before LevelDB opens, so LevelDB finds one missing only if it failed to list the folder. */
function isDamage(cause: unknown): boolean {
  return /^corruption: (?!\d+ missing files)/i.test(innermostMessage(cause));
}

function isReadOnly(codes: readonly string[], reason: string): boolean {
  const denied = codes.some((code) => code === 'EACCES' || code === 'EPERM' || code === 'EROFS');
  return denied || /permission denied|read-only file system|operation not permitted/i.test(reason);
}

/** LevelDB has no error code for a full disk, so this also matches the system's message. */
export function isDiskFull(error: unknown): boolean {
  return (
    codesOf(error).includes('ENOSPC') || /no space left on device|disk quota exceeded/i.test(innermostMessage(error))
  );
}

/** Returns the error codes along the cause chain. */
function codesOf(error: unknown): string[] {
  return causeChain(error).flatMap((one) => ('code' in one && typeof one.code === 'string' ? [one.code] : []));
}

/** Returns the root cause's message, which abstract-level hides behind "Database failed to open". */
export function innermostMessage(error: unknown): string {
  return causeChain(error).at(-1)?.message ?? String(error);
}

function causeChain(error: unknown): Error[] {
  const errors: Error[] = [];
  for (let one = error; one instanceof Error && errors.length < 8; one = one.cause) errors.push(one);
  return errors;
}
