/** The errors that `update` raises itself. */
import { FulcrumError, permanentRefusal, retryableRefusal, type ErrorCode } from '../../core/errors.js';
import { queueError } from '../failures.js';

function describeUpdate(key: string): string {
  return `the update of ${JSON.stringify(key)}`;
}

export function hasCode(error: unknown, ...codes: readonly ErrorCode[]): boolean {
  return error instanceof FulcrumError && codes.includes(error.code);
}

export function timedOut(key: string): FulcrumError {
  const remedy = 'try again, or raise timeoutMs';
  const message = `${describeUpdate(key)} ran out of time. Nothing was written by this call; ${remedy}`;
  return queueError('TIMEOUT', { message });
}

export function aborted(key: string, reason: unknown): FulcrumError {
  return permanentRefusal(
    'ABORTED',
    `${describeUpdate(key)} was aborted by its caller. Nothing was written by this call`,
    reason,
  );
}

export function queueFull(key: string, limit: number): FulcrumError {
  const message = `${describeUpdate(key)} was not sent: ${limit} updates are pending. Wait for some of them, or raise maxWaiting`;
  return retryableRefusal('OVERLOADED', message);
}

export function tooManyAttempts(key: string, attempts: number, cause?: FulcrumError): FulcrumError {
  const message =
    `${describeUpdate(key)} gave up after ${attempts} attempts: the value changed before each write. ` +
    'Nothing was written by this call; try again, or allow more attempts';
  const { currentVersion, receipt } = cause ?? {};
  const details = { code: 'CONDITION_FAILED', message, definite: true, retryable: true } as const;
  return new FulcrumError({ ...details, currentVersion, receipt }, { cause });
}

/**
 * Returns the error for an update that timed out or was aborted after its write was sent, and so may have been applied.
 */
export function interruptedInFlight(
  key: string,
  interruption: FulcrumError,
  operation: string | undefined,
  hasIdempotencyKey: boolean,
): FulcrumError {
  const isAbort = interruption.code === 'ABORTED';
  const message =
    `${describeUpdate(key)} ${isAbort ? 'was aborted by its caller' : 'ran out of time'} after its write was sent. It may have been applied; ` +
    (hasIdempotencyKey ? 'send it again with the same opId' : 'call client.resolve(key, error.operation) to find out');
  const code = isAbort ? 'ABORTED' : 'OUTCOME_UNKNOWN';
  return new FulcrumError(
    { code, message, definite: false, retryable: hasIdempotencyKey && !isAbort, operation },
    { cause: interruption.cause },
  );
}

export function idempotencyKeyUnavailable(key: string, opId: string): FulcrumError {
  const message =
    `${describeUpdate(key)} was refused: opId ${JSON.stringify(opId)} was used by another user, for another key or for ` +
    'another kind of write, or was resolved as not applied. Nothing was written; use a new opId';
  return permanentRefusal('OP_MISMATCH', message);
}

export function earlierOutcomeUnknown(key: string, opId: string, cause: FulcrumError): FulcrumError {
  const message =
    `the outcome of ${describeUpdate(key)} is unknown: an earlier call with opId ${JSON.stringify(opId)} may have been applied. ` +
    'Send it again with the same opId; if this error persists, read the key to decide';
  return new FulcrumError(
    { code: 'OUTCOME_UNKNOWN', message, definite: false, retryable: true, operation: opId },
    { cause },
  );
}

export function sharedOutcomeUnknown(key: string, operation: string, cause: FulcrumError): FulcrumError {
  const message =
    `the outcome of ${describeUpdate(key)} is unknown: its write was sent but not confirmed (${cause.code}). ` +
    'It may have been applied; call client.resolve(key, error.operation) to find out';
  return new FulcrumError(
    { code: 'OUTCOME_UNKNOWN', message, definite: false, retryable: false, operation },
    { cause },
  );
}
