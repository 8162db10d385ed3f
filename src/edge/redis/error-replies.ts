/** Converts Fulcrum errors to Redis errors: a prefix that clients recognize, followed by the message. */
import { isDiskFullError } from '../../core/storage/disk-space.js';
import { FulcrumError, messageOf, type ErrorCode } from '../../core/errors.js';
import { ErrorReply } from './resp/reply.js';

/** Redis error prefixes by error code. An unlisted code is used as its own prefix. */
const ERROR_PREFIX_BY_CODE: Partial<Readonly<Record<ErrorCode, string>>> = {
  INVALID_ARGUMENT: 'ERR',
  UNAUTHENTICATED: 'NOAUTH',
  PERMISSION_DENIED: 'NOPERM',
  UNAVAILABLE: 'TRYAGAIN',
  TIMEOUT: 'TRYAGAIN',
  CONDITION_FAILED: 'TRYAGAIN',
  TOO_OLD: 'TRYAGAIN',
  THROTTLED: 'TRYAGAIN',
  OVERLOADED: 'TRYAGAIN',
  CIRCUIT_OPEN: 'TRYAGAIN',
  CLOCK_SKEW: 'TRYAGAIN',
  STALE_EPOCH: 'TRYAGAIN',
};

export const NO_AUTH = new ErrorReply(
  'NOAUTH Authentication required: AUTH NAME SECRET, with the token printed by `fulcrum url --token` or `fulcrum user add`.',
);

export function toErrorReply(error: unknown): ErrorReply {
  if (error instanceof ErrorReply) return error;
  if (!(error instanceof FulcrumError)) return new ErrorReply(`ERR ${messageOf(error)}`);
  // Redis refuses writes with this prefix when it has no room for them, and still allows reads and deletes.
  if (isDiskFullError(error)) return new ErrorReply(`OOM ${error.message}`);
  return new ErrorReply(`${ERROR_PREFIX_BY_CODE[error.code] ?? error.code} ${error.message}`);
}
