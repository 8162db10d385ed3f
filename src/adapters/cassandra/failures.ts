/** What the servers and their driver say, as the errors of the SDK. The only place that reads their codes. */
import { causeOnly } from '../../core/nested-failure.js';
import { FulcrumError, messageOf, withoutStop, type ErrorCode, type ErrorDetails } from '../../core/errors.js';

/** Of the native protocol, section 9. */
const BAD_CREDENTIALS = 0x0100;
const UNAVAILABLE = 0x1000;
const OVERLOADED = 0x1001;
const BOOTSTRAPPING = 0x1002;
const WRITE_TIMEOUT = 0x1100;
const READ_TIMEOUT = 0x1200;
const READ_FAILURE = 0x1300;
const WRITE_FAILURE = 0x1500;
const UNAUTHORIZED = 0x2100;
const INVALID = 0x2200;

/** The fields of the driver's errors that say anything. */
interface Told {
  readonly name?: string;
  readonly code?: number;
  /** Of UNAVAILABLE. */
  readonly required?: number;
  readonly alive?: number;
  /** Of timeouts and failures. */
  readonly blockFor?: number;
  readonly received?: number;
  readonly isSocketError?: boolean;
  readonly requestNotWritten?: boolean;
  /** Of NoHostAvailableError, by host:port. */
  readonly innerErrors?: Readonly<Record<string, Error>>;
}

interface Asked {
  readonly level: string;
  /** Whether the statement may change the value of a key: then what was sent and not answered may have done so. */
  readonly changes: boolean;
}

/**
 * Definite only where the servers, or the driver, say that nothing was done: a coordinator that refuses before it asks any
 * replica, and a request that was never written to a connection.
 */
export function serverFailure(error: unknown, asked: Asked): FulcrumError {
  if (error instanceof FulcrumError) return error;
  const { told, why } = saidBy(error);
  return new FulcrumError(detailsOf(told, why, asked), { cause: error });
}

/** Whether the servers know no such keyspace, or no such table in it. */
export function isUnprepared(error: unknown): error is FulcrumError {
  return error instanceof FulcrumError && (error.cause as Told | undefined)?.code === INVALID;
}

/** Where nobody could be asked, each server has its own reason. */
function saidBy(error: unknown): { readonly told: Told; readonly why: string } {
  const told = error as Told;
  const [host, reason] = Object.entries(told.innerErrors ?? {})[0] ?? [];
  if (host === undefined || reason === undefined) return { told, why: messageOf(error) };
  if (reason.name === 'AuthenticationError') return { told: reason, why: reason.message };
  return { told, why: `${host} says: ${reason.message}` };
}

function detailsOf(told: Told, why: string, asked: Asked): ErrorDetails {
  switch (told.code) {
    case UNAVAILABLE:
      return notDone('UNAVAILABLE', tooFew(told, asked), { required: told.required, received: told.alive });
    case BOOTSTRAPPING:
      return notDone('UNAVAILABLE', 'the server that was asked is still starting', {});
    case BAD_CREDENTIALS:
      return never('UNAUTHENTICATED', `the servers do not take this name and password: ${why}`);
    case UNAUTHORIZED:
      return never('PERMISSION_DENIED', `the servers do not allow it: ${why}. docs/cassandra.md lists what is needed`);
    case OVERLOADED:
      return asked.changes ? unsure(why) : notDone('OVERLOADED', `the servers have too much to do: ${why}`, {});
    case READ_TIMEOUT:
    case READ_FAILURE:
    case WRITE_TIMEOUT:
    case WRITE_FAILURE:
      return unanswered(told, asked);
    default:
      return withoutCode(told, why, asked);
  }
}

function withoutCode(told: Told, why: string, asked: Asked): ErrorDetails {
  if (told.name === 'AuthenticationError') return never('UNAUTHENTICATED', withoutStop(why));
  if (told.name === 'NoHostAvailableError' || told.requestNotWritten === true) {
    return notDone('UNAVAILABLE', `no server could be asked: ${withoutStop(why)}`, {});
  }
  if (told.name === 'BusyConnectionError') return notDone('OVERLOADED', withoutStop(why), {});
  const isLost = told.isSocketError === true || told.name === 'OperationTimedOutError';
  if (!isLost && told.code !== undefined) return never('INVALID_ARGUMENT', `the servers refuse the statement: ${why}`);
  if (asked.changes) return unsure(why);
  return notDone(told.isSocketError === true ? 'UNAVAILABLE' : 'TIMEOUT', withoutStop(why), {});
}

function unanswered({ blockFor: required, received }: Told, { level, changes }: Asked): ErrorDetails {
  const why = `${received ?? 0} of the ${required ?? 0} replicas that ${level} asks for answered in time`;
  return changes ? { ...unsure(why), required, received } : notDone('TIMEOUT', why, { required, received });
}

function tooFew({ required, alive }: Told, { level }: Asked): string {
  return `${level} needs ${required} replicas of this key and ${alive} can be reached`;
}

type Counts = Pick<ErrorDetails, 'required' | 'received'>;

function notDone(code: ErrorCode, why: string, counts: Counts): ErrorDetails {
  const message = `${why}. Nothing was done; send it again, or ask at a lower level`;
  return { code, message, definite: true, retryable: true, ...counts };
}

function never(code: ErrorCode, message: string): ErrorDetails {
  return { code, message: `${withoutStop(message)}. Nothing was done`, definite: true, retryable: false };
}

function unsure(why: string): ErrorDetails {
  const message = `${causeOnly(why)}: the write may have been applied, now or later. The same operation may be sent again`;
  return { code: 'OUTCOME_UNKNOWN', message, definite: false, retryable: true };
}
