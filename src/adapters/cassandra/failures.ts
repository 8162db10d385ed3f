/** Maps Cassandra and driver errors to SDK errors. This is the only file that interprets their codes. */
import {
  definiteError,
  explain,
  FulcrumError,
  messageOf,
  withoutFinalPeriod,
  type ErrorCode,
  type ErrorDetails,
} from '../../core/errors.js';
import { mayHaveBeenApplied } from '../../core/requests/refusals.js';
import type { ErrorReply } from '../../core/requests/request.js';

/** Error codes of the CQL native protocol. After any other code, a write's outcome is unknown. */
const BAD_CREDENTIALS = 0x0100;
const UNAVAILABLE = 0x1000;
const OVERLOADED = 0x1001;
const BOOTSTRAPPING = 0x1002;
const WRITE_TIMEOUT = 0x1100;
const READ_TIMEOUT = 0x1200;
const READ_FAILURE = 0x1300;
const WRITE_FAILURE = 0x1500;
const SYNTAX_ERROR = 0x2000;
const UNAUTHORIZED = 0x2100;
const INVALID = 0x2200;
const CONFIG_ERROR = 0x2300;
const ALREADY_EXISTS = 0x2400;
const UNPREPARED = 0x2500;

/** The errors with which Cassandra rejects a statement while it validates it. */
const VALIDATION_ERROR_CODES: readonly number[] = [SYNTAX_ERROR, INVALID, CONFIG_ERROR, ALREADY_EXISTS];
/** The protocol's codes for SERIAL and LOCAL_SERIAL. */
const SERIAL_LEVELS: readonly unknown[] = [0x08, 0x09];
/** Cassandra denies access with this message if it cannot read its own tables of roles and permissions. */
const ROLES_UNREADABLE = /Unable to perform auth(entication|orization)/;
/** Matches the codes of Node's certificate verification errors. */
const BAD_CERTIFICATE = /CERT|UNABLE_TO_VERIFY_LEAF_SIGNATURE/;

const LOWER_LEVEL_ADVICE = 'retry, or use a lower consistency level';
const SEE_LOGS_ADVICE = "if this repeats, look in the Cassandra nodes' logs for the cause";

/** The driver error fields that this module reads. */
interface DriverError {
  readonly name?: string;
  /** A protocol error code, or the name of a Node.js error. */
  readonly code?: number | string;
  /** The consistency level that could not be met. */
  readonly consistencies?: number;
  /** The number of replicas that the consistency level requires. Set on UNAVAILABLE errors. */
  readonly required?: number;
  readonly alive?: number;
  /** The number of replica responses that Cassandra waited for. Set on read and write timeouts and failures. */
  readonly blockFor?: number;
  readonly received?: number;
  /** The number of replicas that answered with an error. */
  readonly failures?: number;
  readonly isSocketError?: boolean;
  readonly requestNotWritten?: boolean;
  /** Set on NoHostAvailableError: the error for each host:port. */
  readonly innerErrors?: Readonly<Record<string, Error>>;
}

interface StatementInfo {
  readonly text: string;
  readonly level: string;
  /** Whether the statement can change a key's value. If so, a missing response means an unknown outcome. */
  readonly changes: boolean;
}

/** Describes the opening of a session to {@link fromDriverError}. */
export const CONNECT_STATEMENT_INFO: StatementInfo = { text: '', level: 'ONE', changes: false };

/**
 * Converts a Cassandra driver error to a FulcrumError. A write's error is marked `definite` (not applied) only if the
 * driver never sent it, or Cassandra raises that error only before it contacts a replica with the new value.
 */
export function fromDriverError(error: unknown, asked: StatementInfo): FulcrumError {
  if (error instanceof FulcrumError) return error;
  const { driverError, why } = causeOf(error);
  return new FulcrumError(detailsOf(driverError, why, asked), { cause: error });
}

/** Returns whether the error indicates a missing keyspace or table. */
export function isMissingSchema(error: unknown): error is FulcrumError {
  return error instanceof FulcrumError && (error.cause as DriverError | undefined)?.code === INVALID;
}

/** Returns whether replicas failed a read, as they do above their tombstone limit. */
export function isReadFailure(error: unknown): boolean {
  return error instanceof FulcrumError && (error.cause as DriverError | undefined)?.code === READ_FAILURE;
}

/** Returns the underlying cause of a driver error. If every host failed, uses the first host's error. */
function causeOf(error: unknown): { readonly driverError: DriverError; readonly why: string } {
  const driverError = error as DriverError;
  const [host, reason] = Object.entries(driverError.innerErrors ?? {})[0] ?? [];
  if (host === undefined || reason === undefined) return { driverError, why: messageOf(error) };
  if (reason.name === 'AuthenticationError') return { driverError: reason, why: reason.message };
  return { driverError: isBadCertificate(reason) ? reason : driverError, why: `${host}: ${reason.message}` };
}

function detailsOf(driverError: DriverError, why: string, asked: StatementInfo): ErrorDetails {
  if (ROLES_UNREADABLE.test(why))
    return retryableErrorDetails('UNAVAILABLE', why, 'retry when more Cassandra nodes are up');
  if (typeof driverError.code !== 'number') return clientSideErrorDetails(driverError, why, asked);
  if (VALIDATION_ERROR_CODES.includes(driverError.code))
    return permanentErrorDetails('INVALID_ARGUMENT', `Cassandra rejected the statement: ${why}`);
  switch (driverError.code) {
    case UNAVAILABLE:
      return unavailableDetails(driverError, asked);
    case BOOTSTRAPPING:
      return retryableErrorDetails('UNAVAILABLE', 'the Cassandra coordinator is still starting');
    case UNPREPARED:
      return retryableErrorDetails('UNAVAILABLE', `the Cassandra coordinator has not prepared the statement: ${why}`);
    case BAD_CREDENTIALS:
      return permanentErrorDetails('UNAUTHENTICATED', `Cassandra rejected the user name or password: ${why}`);
    case UNAUTHORIZED:
      return permanentErrorDetails(
        'PERMISSION_DENIED',
        `Cassandra denied access: ${why}. docs/interfaces/cassandra.md lists the required permissions`,
      );
    case OVERLOADED:
      return asked.changes
        ? unknownOutcome(why)
        : retryableErrorDetails('OVERLOADED', `Cassandra is overloaded: ${why}`);
    case READ_TIMEOUT:
    case WRITE_TIMEOUT:
      return replicaTimeoutDetails(driverError, asked);
    case READ_FAILURE:
    case WRITE_FAILURE:
      return replicaFailureDetails(driverError, asked);
    default: {
      const failed = `Cassandra failed with error 0x${driverError.code.toString(16).padStart(4, '0')} (${why})`;
      return asked.changes ? unknownOutcome(failed) : retryableErrorDetails('UNAVAILABLE', failed, SEE_LOGS_ADVICE);
    }
  }
}

function clientSideErrorDetails(driverError: DriverError, why: string, asked: StatementInfo): ErrorDetails {
  if (driverError.name === 'AuthenticationError') {
    const refused = `Cassandra refused the login: ${withoutFinalPeriod(why)}`;
    return permanentErrorDetails('UNAUTHENTICATED', `${refused}. Check NAME:PASSWORD@ in the connection string`);
  }
  if (isBadCertificate(driverError)) {
    const refused = `Cassandra's certificate was not accepted: ${withoutFinalPeriod(why)}`;
    return permanentErrorDetails(
      'UNAUTHENTICATED',
      `${refused}. Check the host names, ca and name in the connection string`,
    );
  }
  // The driver checks its arguments, such as the datacenter, before it sends anything.
  if (driverError.name === 'ArgumentError')
    return permanentErrorDetails('INVALID_ARGUMENT', `${withoutFinalPeriod(why)}. Correct the connection string`);
  if (driverError.name === 'NoHostAvailableError' || driverError.requestNotWritten === true)
    return retryableErrorDetails('UNAVAILABLE', `no Cassandra node is reachable: ${why}`);
  if (driverError.name === 'BusyConnectionError') return retryableErrorDetails('OVERLOADED', why);
  if (asked.changes) return unknownOutcome(why);
  return retryableErrorDetails(driverError.isSocketError === true ? 'UNAVAILABLE' : 'TIMEOUT', why);
}

function isBadCertificate({ code }: DriverError): boolean {
  return typeof code === 'string' && BAD_CERTIFICATE.test(code);
}

/**
 * Cassandra counts the live replicas before it sends a write. A transaction counts them again for its commit, when
 * Paxos has already accepted the value, so only a shortage at the serial level proves that a transaction had no effect.
 */
function unavailableDetails(driverError: DriverError, asked: StatementInfo): ErrorDetails {
  const counts = { required: driverError.required, received: driverError.alive };
  const mayBeAccepted =
    asked.changes && /\sIF\s/.test(asked.text) && !SERIAL_LEVELS.includes(driverError.consistencies);
  const why = tooFewReplicasMessage(driverError, asked);
  return {
    ...(mayBeAccepted ? unknownOutcome(why) : retryableErrorDetails('UNAVAILABLE', why, LOWER_LEVEL_ADVICE)),
    ...counts,
  };
}

function replicaTimeoutDetails(
  { blockFor: required, received }: DriverError,
  { level, changes }: StatementInfo,
): ErrorDetails {
  const why = `${received ?? 0} of the ${required ?? 0} replicas that ${level} requires responded in time`;
  return {
    ...(changes ? unknownOutcome(why) : retryableErrorDetails('TIMEOUT', why, LOWER_LEVEL_ADVICE)),
    required,
    received,
  };
}

function replicaFailureDetails(driverError: DriverError, { level, changes }: StatementInfo): ErrorDetails {
  const { blockFor: required, received, failures = 1 } = driverError;
  const why = `the statement failed on ${failures} of the replicas, so ${level} was not met`;
  const remedy = `${SEE_LOGS_ADVICE}, such as too many tombstones or a damaged file`;
  return { ...(changes ? unknownOutcome(why) : retryableErrorDetails('UNAVAILABLE', why, remedy)), required, received };
}

function tooFewReplicasMessage({ required, alive }: DriverError, { level }: StatementInfo): string {
  return `${level} needs ${required} replicas of this key and ${alive} can be reached`;
}

function retryableErrorDetails(code: ErrorCode, why: string, remedy = 'retry'): ErrorDetails {
  return definiteError(code, explain(withoutFinalPeriod(why), 'Nothing was done', remedy), true);
}

function permanentErrorDetails(code: ErrorCode, why: string, remedy?: string): ErrorDetails {
  return definiteError(code, explain(withoutFinalPeriod(why), 'Nothing was done', remedy), false);
}

function unknownOutcome(why: string): ErrorDetails {
  const text = mayHaveBeenApplied(withoutFinalPeriod(why), 'The same operation may be sent again');
  return { code: 'OUTCOME_UNKNOWN', ...text, definite: false, retryable: true };
}

export function noTransactionsReply(): ErrorReply {
  const why = 'the Cassandra back end has no transactions or snapshots';
  const remedy = 'use conditions on single keys, or a Fulcrum cluster';
  return { kind: 'error', error: permanentErrorDetails('INVALID_ARGUMENT', why, remedy) };
}
