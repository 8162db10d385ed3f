/** Maps Cassandra and driver errors to SDK errors. This is the only file that interprets their codes. */
import { causeOnly } from '../../core/nested-failure.js';
import { FulcrumError, messageOf, withoutFinalPeriod, type ErrorCode, type ErrorDetails } from '../../core/errors.js';

/** Error codes of the CQL native protocol. */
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

/** The driver error fields that this module reads. */
interface DriverError {
  readonly name?: string;
  readonly code?: number;
  /** The number of replicas that the consistency level requires. Set on UNAVAILABLE errors. */
  readonly required?: number;
  readonly alive?: number;
  /** The number of replica responses that Cassandra waited for. Set on read and write timeouts and failures. */
  readonly blockFor?: number;
  readonly received?: number;
  readonly isSocketError?: boolean;
  readonly requestNotWritten?: boolean;
  /** Set on NoHostAvailableError: the error for each host:port. */
  readonly innerErrors?: Readonly<Record<string, Error>>;
}

interface StatementInfo {
  readonly level: string;
  /** Whether the statement can change a key's value. If so, a missing response means an unknown outcome. */
  readonly changes: boolean;
}

/**
 * Converts a Cassandra driver error to a FulcrumError. A write's error is marked `definite` (not applied) if Cassandra
 * rejected the request or the driver never sent it. docs/cassandra.md, "Known limits", lists two rejections after which
 * the write may still be stored.
 */
export function serverFailure(error: unknown, asked: StatementInfo): FulcrumError {
  if (error instanceof FulcrumError) return error;
  const { told, why } = causeOf(error);
  return new FulcrumError(detailsOf(told, why, asked), { cause: error });
}

/** Returns whether the error indicates a missing keyspace or table. */
export function isUnprepared(error: unknown): error is FulcrumError {
  return error instanceof FulcrumError && (error.cause as DriverError | undefined)?.code === INVALID;
}

/** Returns whether replicas failed a read, as they do above their tombstone limit. */
export function isReadFailure(error: unknown): boolean {
  return error instanceof FulcrumError && (error.cause as DriverError | undefined)?.code === READ_FAILURE;
}

/** Returns the underlying cause of a driver error. If every host failed, uses the first host's error. */
function causeOf(error: unknown): { readonly told: DriverError; readonly why: string } {
  const told = error as DriverError;
  const [host, reason] = Object.entries(told.innerErrors ?? {})[0] ?? [];
  if (host === undefined || reason === undefined) return { told, why: messageOf(error) };
  if (reason.name === 'AuthenticationError') return { told: reason, why: reason.message };
  return { told, why: `${host}: ${reason.message}` };
}

function detailsOf(told: DriverError, why: string, asked: StatementInfo): ErrorDetails {
  switch (told.code) {
    case UNAVAILABLE:
      return notDone('UNAVAILABLE', tooFew(told, asked), { required: told.required, received: told.alive });
    case BOOTSTRAPPING:
      return notDone('UNAVAILABLE', 'the Cassandra coordinator is still starting', {});
    case BAD_CREDENTIALS:
      return never('UNAUTHENTICATED', `Cassandra rejected the user name or password: ${why}`);
    case UNAUTHORIZED:
      return never(
        'PERMISSION_DENIED',
        `Cassandra denied access: ${why}. docs/cassandra.md lists the required permissions`,
      );
    case OVERLOADED:
      return asked.changes ? unknownOutcome(why) : notDone('OVERLOADED', `Cassandra is overloaded: ${why}`, {});
    case READ_TIMEOUT:
    case READ_FAILURE:
    case WRITE_TIMEOUT:
    case WRITE_FAILURE:
      return unanswered(told, asked);
    default:
      return withoutCode(told, why, asked);
  }
}

function withoutCode(told: DriverError, why: string, asked: StatementInfo): ErrorDetails {
  if (told.name === 'AuthenticationError') return never('UNAUTHENTICATED', withoutFinalPeriod(why));
  if (told.name === 'NoHostAvailableError' || told.requestNotWritten === true) {
    return notDone('UNAVAILABLE', `no Cassandra node is reachable: ${withoutFinalPeriod(why)}`, {});
  }
  if (told.name === 'BusyConnectionError') return notDone('OVERLOADED', withoutFinalPeriod(why), {});
  const isLost = told.isSocketError === true || told.name === 'OperationTimedOutError';
  if (!isLost && told.code !== undefined) return never('INVALID_ARGUMENT', `Cassandra rejected the statement: ${why}`);
  if (asked.changes) return unknownOutcome(why);
  return notDone(told.isSocketError === true ? 'UNAVAILABLE' : 'TIMEOUT', withoutFinalPeriod(why), {});
}

function unanswered({ blockFor: required, received }: DriverError, { level, changes }: StatementInfo): ErrorDetails {
  const why = `${received ?? 0} of the ${required ?? 0} replicas that ${level} requires responded in time`;
  return changes ? { ...unknownOutcome(why), required, received } : notDone('TIMEOUT', why, { required, received });
}

function tooFew({ required, alive }: DriverError, { level }: StatementInfo): string {
  return `${level} needs ${required} replicas of this key and ${alive} can be reached`;
}

type Counts = Pick<ErrorDetails, 'required' | 'received'>;

function notDone(code: ErrorCode, why: string, counts: Counts): ErrorDetails {
  const message = `${why}. Nothing was done; retry, or use a lower consistency level`;
  return { code, message, definite: true, retryable: true, ...counts };
}

function never(code: ErrorCode, message: string): ErrorDetails {
  return { code, message: `${withoutFinalPeriod(message)}. Nothing was done`, definite: true, retryable: false };
}

function unknownOutcome(why: string): ErrorDetails {
  const message = `${causeOnly(why)}: the write may have been applied, now or later. The same operation may be sent again`;
  return { code: 'OUTCOME_UNKNOWN', message, definite: false, retryable: true };
}
