import type { FulcrumError } from 'fulcrum-kv';

/** The HTTP status of a failed call. After 503, a write may have been applied: repeat it with its Idempotency-Key. */
export function statusOf(error: FulcrumError): 400 | 409 | 422 | 500 | 503 {
  if (error.code === 'CONDITION_FAILED') return 409;
  if (error.code === 'OP_MISMATCH') return 422;
  // With a `currentVersion`, the stored value is invalid, and not the request.
  if (error.code === 'INVALID_ARGUMENT' && error.currentVersion === undefined) return 400;
  return error.retryable || !error.definite ? 503 : 500;
}
