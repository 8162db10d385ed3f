/** Converts errors to HTTP problem details (RFC 9457), including the fields of FulcrumError. */
import { isDiskFullError } from '../../core/storage/disk-space.js';
import { FulcrumError, type ErrorCode, type ErrorDetails } from '../../core/errors.js';
import { RefusedBodyError } from '../body-decoding.js';
import type { GatewayResponse } from './http-messages.js';

/**
 * HTTP status for each error code. A 5xx does not imply that a write had no effect: after LEVEL_NOT_MET (503) it was
 * applied, and after OUTCOME_UNKNOWN (504) it may have been. Unless the response body has `definite: true`, retry only
 * with the same Idempotency-Key.
 */
const HTTP_STATUS_BY_CODE: Readonly<Record<ErrorCode, number>> = {
  INVALID_ARGUMENT: 400,
  UNAUTHENTICATED: 401,
  PERMISSION_DENIED: 403,
  NOT_FOUND: 404,
  CONDITION_FAILED: 412,
  OP_MISMATCH: 422,
  THROTTLED: 429,
  ABORTED: 499,
  LEVEL_NOT_MET: 503,
  UNAVAILABLE: 503,
  OVERLOADED: 503,
  CIRCUIT_OPEN: 503,
  CLOCK_SKEW: 503,
  STALE_EPOCH: 503,
  TOO_OLD: 503,
  TIMEOUT: 504,
  OUTCOME_UNKNOWN: 504,
};

const INSUFFICIENT_STORAGE = 507;

/** Minimum Retry-After of 429 and 503 responses. */
const RETRY_AFTER_SECONDS = 1;

/** Authentication challenge: Basic for browsers, Bearer for other clients. */
export const AUTH_CHALLENGE = { 'www-authenticate': 'Basic realm="fulcrum", Bearer' };

export function errorToResponse(error: unknown): GatewayResponse {
  if (error instanceof RefusedBodyError)
    return problem(error.status, error.message, { code: 'INVALID_ARGUMENT', definite: true }, error.headers);
  if (!(error instanceof FulcrumError)) {
    return problem(500, 'Internal gateway error. See the gateway log.', { code: 'FAILED', definite: false });
  }
  const status = isDiskFullError(error) ? INSUFFICIENT_STORAGE : HTTP_STATUS_BY_CODE[error.code];
  const { message, ...details } = error.toJSON();
  const isUnknown = error.code === 'UNAUTHENTICATED';
  if (isUnknown) return problem(status, message, details, AUTH_CHALLENGE);
  const shouldRetryLater = status === 429 || status === 503;
  const seconds = Math.max(RETRY_AFTER_SECONDS, Math.ceil((error.retryAfterMs ?? 0) / 1_000));
  return problem(status, message, details, shouldRetryLater ? { 'retry-after': String(seconds) } : {});
}

/** The members of a problem besides `type`, `status` and `detail`. */
export interface ProblemMembers extends Partial<Omit<ErrorDetails, 'code' | 'message'>> {
  readonly code?: ErrorCode | 'FAILED';
}

export function problem(
  status: number,
  detail: string,
  more: ProblemMembers = {},
  headers: Readonly<Record<string, string>> = {},
): GatewayResponse {
  return {
    status,
    headers: {
      'content-type': 'application/problem+json',
      'cache-control': 'no-store',
      ...replayHeaders(more.receipt),
      ...headers,
    },
    body: `${JSON.stringify({ type: 'about:blank', status, detail, ...more })}\n`,
  };
}

/** Marks a response that repeats a recorded outcome, whether that is a success or a refusal. */
export function replayHeaders(receipt: ErrorDetails['receipt']): Record<string, string> {
  return receipt?.replayed === true ? { 'idempotency-replayed': 'true' } : {};
}
