/** Converts LevelDB and file system failures to errors that state the effect on the data and the remedy. */
import { dirname, join } from 'node:path';
import { FulcrumError, messageOf, permanentRefusal } from '../../core/errors.js';
import { CodecError } from '../wire/codec-error.js';
import { causeChain, innermostMessage, isDiskError, isFromLevelDb, errnoOf } from './disk-errors.js';
import { descriptorsNeededBy, openFilesAdvice } from './open-files.js';

/**
 * Reports a store that must not be used any more. It was not modified. If the cause is an errno (`isDeviceError`), the
 * data may be intact, and the node verifies it again. Otherwise the remedy depends on the other nodes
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

/** Reports a node that was told to stop while it migrated its store. */
export class StoppedMigration extends FulcrumError {
  constructor(folder: string) {
    const message = `The node was stopped while it migrated the store in ${folder}. No data was lost. The next start continues the migration.`;
    super({ code: 'UNAVAILABLE', message, definite: true, retryable: false });
  }
}

/** Creates the error for damage that a scrub or an earlier process has described. */
export function recordedDamageError(message: string, cause?: unknown): DamagedStore {
  return new DamagedStore({ code: 'UNAVAILABLE', message, definite: true, retryable: false }, { cause });
}

/** Creates the error for a store or folder that failed to open. The data is unchanged. */
export function openFailure(folder: string, cause: unknown): FulcrumError {
  for (const explained of [DamagedStore, TruncatedLog, UnreplayableWrites, StoppedMigration])
    if (cause instanceof explained) return cause;
  if (isStoreDamage(cause)) return damagedStore(folder, cause);
  return permanentRefusal('UNAVAILABLE', openFailureMessage(folder, cause), cause);
}

/** The message omits that of a CodecError, which may name a key, because `/readyz` shows it to everyone. */
export function damagedStore(folder: string, cause: unknown): DamagedStore {
  if (cause instanceof DamagedStore) return cause;
  const isInvalid = cause instanceof CodecError && cause.cause === undefined;
  const reason = isInvalid ? 'a stored record or index is invalid' : innermostMessage(cause);
  const message = `The store in ${folder} is damaged: ${reason}. The node does not use it, and nothing in it was changed.`;
  return new DamagedStore({ code: 'UNAVAILABLE', message, definite: true, retryable: false }, { cause });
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

export function storeInUse(folder: string): FulcrumError {
  return permanentRefusal('UNAVAILABLE', inUseMessage(folder));
}

function inUseMessage(folder: string): string {
  return (
    `The store in ${folder} is in use by another process, probably a node that is still running. Nothing was changed. ` +
    'Stop that process or give this node another folder.'
  );
}

function openFailureMessage(folder: string, cause: unknown): string {
  const reason = innermostMessage(cause);
  if (isLocked(cause) && !isDiskError(cause, 'unsupported')) return inUseMessage(folder);
  if (isDiskError(cause, 'denied')) {
    return `The folder ${folder} cannot be written: ${reason}. Nothing was changed. Give this user write permission.`;
  }
  if (isDiskError(cause, 'descriptors'))
    return `The store in ${folder} cannot be opened: ${reason}. Its data is unchanged. ${descriptorAdvice(folder, cause)}.`;
  if (isDiskFull(cause)) {
    return `The store in ${folder} cannot be opened: the disk is full. Its data is unchanged. Free some space and start again.`;
  }
  return `The store in ${folder} cannot be opened: ${reason}. Its data is unchanged. Check the folder and the disk.`;
}

/** @param folder - A node's `store` or `log` folder. */
export function descriptorAdvice(folder: string, cause: unknown): string {
  if (errnoOf(cause) === 'ENFILE') return "Raise the system's limit on open files (fs.file-max on Linux)";
  return openFilesAdvice(descriptorsNeededBy(join(dirname(folder), 'store')));
}

/** Whether LevelDB could not take its lock. */
export function isLocked(cause: unknown): boolean {
  return causeChain(cause).some(({ code }) => code === 'LEVEL_LOCKED');
}

/** Whether the error shows damage that may hide the ballots of records, which only a full recovery repairs. */
export function isStoreDamage(error: unknown): boolean {
  if (error instanceof DamagedStore || error instanceof CodecError) return true;
  // The tables are verified before LevelDB opens, so LevelDB finds one missing only if it failed to list the folder.
  return /^corruption: (?!\d+ missing files)/i.test(innermostMessage(error));
}

/** Whether a read found that a table which LevelDB uses has been deleted. */
export function isMissingTable(error: unknown): boolean {
  return isFromLevelDb(error) && isDiskError(error, 'missing');
}

export function isDiskFull(error: unknown): boolean {
  return isDiskError(error, 'full');
}
