/** Converts between Fulcrum errors and gRPC statuses. */
import { Metadata, status, type ServiceError, type StatusObject } from '@grpc/grpc-js';
import {
  causeTextOf,
  definiteError,
  ERROR_CODES,
  explain,
  FulcrumError,
  messageOf,
  withoutFinalPeriod,
  type ErrorCode,
  type ErrorDetails,
  type Explanation,
} from '../../core/errors.js';
import { formatVersion } from '../../core/register/version.js';
import type { ErrorReply } from '../../core/requests/request.js';
import { CodecError } from '../wire/codec-error.js';
import type { GrpcStatusError } from './client-session.js';
import { OversizedMessage } from './message-framing.js';
import { tlsProblem } from '../../core/cluster-file/tls-problem.js';

const STATUS_BY_ERROR_CODE: Record<ErrorCode, status> = {
  INVALID_ARGUMENT: status.INVALID_ARGUMENT,
  UNAVAILABLE: status.UNAVAILABLE,
  TIMEOUT: status.DEADLINE_EXCEEDED,
  CONDITION_FAILED: status.FAILED_PRECONDITION,
  OUTCOME_UNKNOWN: status.UNKNOWN,
  TOO_OLD: status.ABORTED,
  OP_MISMATCH: status.ALREADY_EXISTS,
  LEVEL_NOT_MET: status.FAILED_PRECONDITION,
  THROTTLED: status.RESOURCE_EXHAUSTED,
  OVERLOADED: status.RESOURCE_EXHAUSTED,
  CIRCUIT_OPEN: status.UNAVAILABLE,
  CLOCK_SKEW: status.FAILED_PRECONDITION,
  STALE_EPOCH: status.ABORTED,
  UNAUTHENTICATED: status.UNAUTHENTICATED,
  NOT_FOUND: status.NOT_FOUND,
  ABORTED: status.CANCELLED,
  PERMISSION_DENIED: status.PERMISSION_DENIED,
};

/**
 * The limit on a status's metadata and percent-encoded message together. By default nginx accepts 4 KiB of response
 * headers, including the standard ones, and replaces a larger status with its own error.
 */
const STATUS_BYTES_MAX = 3_800;
/** The message's minimum share of that limit. The rest has space for a key of the maximum length. */
const MESSAGE_BYTES_MIN = 256;
const ELLIPSIS = '...';
/** Internal: how many UTF-16 code units at the start of a status's message are its cause. */
const CAUSE_LENGTH_TRAILER = 'fulcrum-cause-length';

/** The final status of a gRPC call. */
export type CallStatus = Pick<StatusObject, 'code' | 'details' | 'metadata'>;

/** Returns the status for a failed unary call, with the error's details in trailing metadata (proto/kv.proto). */
export function statusOf(reply: ErrorReply, operationId: string): CallStatus {
  const { error, version, existed } = reply;
  const metadata = new Metadata();
  let bytesLeft = STATUS_BYTES_MAX;
  // A field that does not fit is omitted, so the fields of unbounded length come last.
  const set = (name: string, value: number | boolean | string | undefined): void => {
    if (value === undefined || value === '') return;
    const [field, text] = [`fulcrum-${name}`, String(value)];
    if (field.length + text.length > bytesLeft - MESSAGE_BYTES_MIN) return;
    bytesLeft -= field.length + text.length;
    metadata.set(field, text);
  };
  set('code', error.code);
  set('definite', error.definite);
  set('retryable', error.retryable);
  set('required', error.required);
  set('received', error.received);
  set('retry-after-ms', error.retryAfterMs);
  set('floor', error.floor);
  set('version', version === undefined || version.time === 0 ? undefined : formatVersion(version));
  set('existed', existed);
  set('increment', error.incrementFailure);
  set('replayed', reply.receipt?.replayed === true || undefined);
  set('operation-id', operationId);
  set('key', encodeURIComponent(error.key?.toWellFormed() ?? ''));
  set('missing', error.missing?.map((name) => encodeURIComponent(name.toWellFormed())).join(','));
  return { code: STATUS_BY_ERROR_CODE[error.code], details: truncateStatusMessage(error.message, bytesLeft), metadata };
}

/** Returns the status for an error without an operation ID. */
export function failure(error: ErrorDetails): CallStatus {
  const result = statusOf({ kind: 'error', error }, '');
  const cause = causeTextOf(error);
  if (cause !== undefined && result.details.startsWith(cause))
    result.metadata.set(CAUSE_LENGTH_TRAILER, String(cause.length));
  return result;
}

/** Returns the cause in a status's message, if the status marks one. */
function statusCause({ details = '', trailers }: Partial<GrpcStatusError>): string | undefined {
  const length = Number(trailers?.[CAUSE_LENGTH_TRAILER]);
  return length > 0 ? details.slice(0, length) : undefined;
}

/** Returns the gRPC status for rejecting a call or closing a stream, marked as having changed no data. */
export function refusal(code: ErrorCode, text: string | Explanation): CallStatus {
  return failure(definiteError(code, text, code === 'UNAVAILABLE' || code === 'OVERLOADED'));
}

/** Decodes an error sent with {@link statusOf}. Returns undefined if the error came from gRPC rather than a node. */
export function errorFromTrailers(error: GrpcStatusError): FulcrumError | undefined {
  const trailer = (name: string): unknown => error.trailers[`fulcrum-${name}`];
  const code = ERROR_CODES.find((one) => one === trailer('code'));
  if (code === undefined) return undefined;
  const [definite, retryable] = [trailer('definite') === 'true', trailer('retryable') === 'true'];
  const text = { message: error.details, causeText: statusCause(error) };
  return new FulcrumError({ code, ...text, definite, retryable }, { cause: error });
}

/**
 * Returns the status for an error while handling a frame. Malformed input is the sender's fault; the rest is INTERNAL.
 */
export function frameRefusal(error: unknown): CallStatus {
  if (error instanceof OversizedMessage)
    return { code: status.RESOURCE_EXHAUSTED, details: error.message, metadata: new Metadata() };
  if (error instanceof CodecError)
    return refusal('INVALID_ARGUMENT', `Malformed frame: ${error.message}. The stream is closed.`);
  const metadata = new Metadata();
  return {
    code: status.INTERNAL,
    details: truncateStatusMessage(`The frame could not be handled: ${String(error)}`),
    metadata,
  };
}

/** Converts a stream failure to a FulcrumError. Pass `definite` as true if nothing was sent on the stream. */
export function fromGrpc(error: unknown, address: string, definite: boolean): FulcrumError {
  if (error instanceof FulcrumError) return error;
  const closing = error as Partial<GrpcStatusError>;
  const { code } = closing;
  const closed = `The stream to ${address} is closed`;
  const { message, causeText } = explain(
    `${closed}: ${withoutFinalPeriod(describeGrpcError(error))}`,
    definite ? 'Nothing was sent on it.' : 'Requests in flight may or may not have been applied.',
  );
  const stated = statusCause(closing);
  return new FulcrumError(
    {
      code: codeOf(code, error),
      message,
      causeText: stated === undefined ? (definite ? causeText : undefined) : `${closed}: ${stated}`,
      definite,
      retryable: code !== status.INVALID_ARGUMENT,
    },
    { cause: error },
  );
}

/** Returns the error's message, with an explanation added for TLS failures. */
export function describeGrpcError(error: unknown): string {
  const { details } = error as Partial<ServiceError>;
  const trailer = (details ?? messageOf(error)).replaceAll(/\s+/g, ' ').replace(/\.? Resolution note: ?\.?$/, '');
  const problem = tlsProblem(trailer);
  return problem === undefined ? trailer : `${problem} (${trailer})`;
}

function codeOf(code: status | undefined, error: unknown): ErrorCode {
  if (error instanceof CodecError || code === status.INVALID_ARGUMENT || code === status.FAILED_PRECONDITION)
    return 'INVALID_ARGUMENT';
  if (code === status.DEADLINE_EXCEEDED) return 'TIMEOUT';
  if (code === status.RESOURCE_EXHAUSTED) return 'OVERLOADED';
  if (code === status.PERMISSION_DENIED) return 'PERMISSION_DENIED';
  return code === status.UNAUTHENTICATED ? 'UNAUTHENTICATED' : 'UNAVAILABLE';
}

/**
 * Shortens a message to `bytesMax` once grpc-js has applied encodeURI, which would throw on a lone surrogate. Removes
 * the middle, because a message starts with the cause and ends with the effect and the remedy.
 */
function truncateStatusMessage(message: string, bytesMax = STATUS_BYTES_MAX): string {
  const start = message.slice(0, bytesMax + 1).toWellFormed();
  if (encodeURI(start).length <= bytesMax) return start;
  const half = (bytesMax - ELLIPSIS.length) / 2;
  const end = takeFittingPrefix(Array.from(message.slice(-bytesMax).toWellFormed()).reverse(), half).reverse();
  return [...takeFittingPrefix(start, half), ELLIPSIS, ...end].join('');
}

/** Returns the first characters that fit in `bytesMax` when percent-encoded. */
function takeFittingPrefix(characters: Iterable<string>, bytesMax: number): string[] {
  const kept: string[] = [];
  let bytes = 0;
  for (const character of characters) {
    bytes += encodeURI(character).length;
    if (bytes > bytesMax) break;
    kept.push(character);
  }
  return kept;
}
