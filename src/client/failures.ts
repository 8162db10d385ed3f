/** Builds the errors of failed attempts and derives the final error of a call from them. */
import { exponentialBackoffMs } from '../core/util/backoff.js';
import {
  causeTextOf,
  definiteError,
  FulcrumError,
  permanentRefusal,
  quoteCause,
  quoteThrown,
  retryableRefusal,
  withoutFinalPeriod,
  type ErrorCode,
  type Explanation,
} from '../core/errors.js';
import { OVERLOAD_RETRY_AFTER_MS, RETRY_BACKOFF_MAX_MS, RETRY_BACKOFF_MIN_MS } from '../core/defaults.js';
import { mayHaveBeenApplied, reachesOnlyMinority, withStaleReadHint } from '../core/requests/refusals.js';

/** The fields of a call that determine its error. */
export interface CallSummary {
  readonly title: string;
  readonly mutates: boolean;
  /** Whether the call has an idempotency key, which makes it safe to repeat (docs/protocol.md rule 20). */
  readonly isSafeToRepeat: boolean;
  /** The number of attempts that may have been applied: they were sent, and no node confirmed rejecting them. */
  readonly unresolved: number;
  /** The code that error messages suggest for looking up an unknown outcome. Undefined means `client.resolve`. */
  readonly resolveCall?: string | undefined;
}

const RESOLVE_CALL_HINT = 'client.resolve(key, error.operation)';

/**
 * Error codes that are the final outcome of an operation. Replicas remember the outcomes of a key's recent operations
 * (docs/protocol.md rules 7b, 7c and 10), so a retry would return the same error.
 *
 * CONDITION_FAILED is final even if the reply to an earlier attempt was lost:
 * - A majority stores the failure before it is reported, at a Paxos ballot that the earlier attempt cannot beat.
 * - A delayed attempt finds the stored failure, or gets TOO_OLD or OUTCOME_UNKNOWN once that record is evicted.
 * - If the earlier attempt had been applied, the retry would have found that outcome and succeeded.
 * - A coordinator that has already proposed the write reports OUTCOME_UNKNOWN instead.
 *
 * The same holds across processes that share an idempotency key, because they all send the same operation.
 */
const FINAL_ERROR_CODES: readonly ErrorCode[] = ['CONDITION_FAILED', 'OP_MISMATCH', 'LEVEL_NOT_MET'];

export function isFinalErrorCode(code: ErrorCode): boolean {
  return FINAL_ERROR_CODES.includes(code);
}

/**
 * Returns the final error of a call whose last attempt failed with `failure`. A write is reported as not applied only
 * if every attempt was rejected or never sent. Any unanswered attempt makes the outcome unknown (docs/protocol.md rule
 * 21).
 */
export function finalCallError(call: CallSummary, failure: FulcrumError): FulcrumError {
  if (isFinalErrorCode(failure.code)) return failure;
  if (failure.code === 'OUTCOME_UNKNOWN') return adaptUnknownOutcome(call, failure);
  if (!call.mutates || call.unresolved === 0) return asDefinite(failure);
  const last = quoteCause(failure);
  const why = failure.definite ? `one attempt got no reply, and the last attempt failed (${last})` : last;
  const message =
    `the outcome of the ${call.title} is unknown: ${why}. It may have been applied, or may still be; ` +
    (call.isSafeToRepeat
      ? 'send it again with the same opId, which applies it at most once' +
        (call.resolveCall === undefined ? '' : `, or call ${call.resolveCall}`)
      : `call ${call.resolveCall ?? RESOLVE_CALL_HINT} before you decide to send it again`);
  return new FulcrumError(
    { code: 'OUTCOME_UNKNOWN', message, definite: false, missing: failure.missing, retryable: call.isSafeToRepeat },
    { cause: failure },
  );
}

/**
 * Returns the error with `definite: true`, which tells the caller that nothing was written. This also applies to a
 * timeout if the node's rejection arrived late.
 */
function asDefinite(failure: FulcrumError): FulcrumError {
  if (failure.definite) return failure;
  return new FulcrumError({ ...failure.toJSON(), definite: true }, { cause: failure.cause });
}

/**
 * Adapts a node's OUTCOME_UNKNOWN for the caller. The client's own retries reuse the operation ID and are always safe,
 * but the caller may retry only a write that has an idempotency key.
 */
function adaptUnknownOutcome({ isSafeToRepeat, resolveCall }: CallSummary, failure: FulcrumError): FulcrumError {
  const remedy = `${isSafeToRepeat ? 'Send it again with the same opId, or call' : 'Call'} ${resolveCall} to find out`;
  const message = resolveCall === undefined ? failure.message : withRemedy(failure, remedy);
  if (failure.retryable === isSafeToRepeat && message === failure.message) return failure;
  return new FulcrumError({ ...failure.toJSON(), message, retryable: isSafeToRepeat }, { cause: failure.cause });
}

/** Replaces the remedy in a node's OUTCOME_UNKNOWN, which suits only single-key writes. */
function withRemedy(failure: FulcrumError, remedy: string): string {
  const cause = causeTextOf(failure);
  return cause === undefined ? `${failure.message}. ${remedy}` : mayHaveBeenApplied(cause, remedy).message;
}

/** Names `allowStale` in the error of a read that it would serve, unless the call or the client has set that option. */
export function readError(error: FulcrumError, allowStale: boolean | undefined): FulcrumError {
  if (allowStale !== undefined || !reachesOnlyMinority(error)) return error;
  const details = withStaleReadHint({ ...error.toJSON(), causeText: causeTextOf(error) }, 'allowStale: true');
  return new FulcrumError(details, { cause: error.cause });
}

/**
 * Returns the delay before attempt `nextTry` in milliseconds: the error's `retryAfterMs` plus exponential backoff with
 * full jitter, so that clients do not retry in step. `unit` is a random number from 0 to 1.
 */
export function pauseBefore(nextTry: number, failure: FulcrumError, unit: number): number {
  const bound = exponentialBackoffMs(nextTry - 2, RETRY_BACKOFF_MIN_MS, RETRY_BACKOFF_MAX_MS);
  return (failure.retryAfterMs ?? 0) + unit * bound;
}

export function attemptTimeoutError(call: CallSummary, node: string, waitedMs: number): FulcrumError {
  const message = `node ${node} did not answer the ${call.title} within ${Math.round(waitedMs)} ms`;
  return new FulcrumError({ code: 'TIMEOUT', message, definite: !call.mutates, retryable: true });
}

export function sharedReadTimeoutError(call: CallSummary): FulcrumError {
  const message = `the ${call.title} ran out of time while it waited for a shared read. Try again, or raise timeoutMs`;
  return retryableRefusal('TIMEOUT', message);
}

export function connectionLost(call: CallSummary, node: string, sent: boolean, cause: Error): FulcrumError {
  const lost = `the connection to node ${node} was lost ${sent ? 'during' : 'before'} the ${call.title}`;
  const text = {
    message: `${lost}: ${withoutFinalPeriod(cause.message)}`,
    causeText: `${lost}: ${quoteThrown(cause)}`,
  };
  const definite = !sent || !call.mutates;
  return new FulcrumError({ code: 'UNAVAILABLE', ...text, definite, retryable: true }, { cause });
}

export function noNodeAvailable(call: CallSummary, nodes: Explanation, cause: Error | undefined): FulcrumError {
  const none = `no node is available for the ${call.title}`;
  return unreachableError({ message: `${none}: ${nodes.message}`, causeText: `${none}: ${nodes.causeText}` }, cause);
}

/** Returns whether a node closed the connection because authentication failed. */
export function isAuthFailure(reason: Error | undefined): reason is FulcrumError {
  return reason instanceof FulcrumError && reason.code === 'UNAUTHENTICATED';
}

/** Returns the error for a call with no usable node: UNAUTHENTICATED if that was the cause, otherwise UNAVAILABLE. */
export function unreachableError(text: string | Explanation, cause: Error | undefined): FulcrumError {
  const isUnknown = isAuthFailure(cause);
  const code = isUnknown ? 'UNAUTHENTICATED' : 'UNAVAILABLE';
  return new FulcrumError(definiteError(code, text, !isUnknown), { cause });
}

export function unexpectedReplyError(call: CallSummary, node: string, kind: string): FulcrumError {
  const message = `node ${node} answered the ${call.title} with an unexpected reply of kind ${JSON.stringify(kind)}`;
  return new FulcrumError({ code: 'UNAVAILABLE', message, definite: !call.mutates, retryable: true });
}

/**
 * Builds the error for a call that fails in the client's queue. Overload can fail 100,000 calls at once, so the error
 * has no stack trace: it would show only the client's timer, and capturing it would delay the calls in flight.
 */
export function queueError(code: ErrorCode, text: Explanation, retryAfterMs?: number): FulcrumError {
  const { stackTraceLimit } = Error;
  // Unlike an assignment, Reflect.set does not throw if Error is frozen.
  Reflect.set(Error, 'stackTraceLimit', 0);
  const error = new FulcrumError({ code, ...text, definite: true, retryable: true, retryAfterMs });
  Reflect.set(Error, 'stackTraceLimit', stackTraceLimit);
  return error;
}

/** Explains one of the client's own refusals, which state the effect first. */
function notSent(call: Pick<CallSummary, 'title'>, cause: string, remedy?: string): Explanation {
  const message = `the ${call.title} was not sent: ${cause}${remedy === undefined ? '' : `. ${remedy}`}`;
  return { message, causeText: cause };
}

export function queueTimeoutError(call: CallSummary): FulcrumError {
  const causeText = `the ${call.title} ran out of time while it was queued in this client`;
  const message = `${causeText}; nothing was sent. Send it again, with fewer calls at once or a longer timeoutMs`;
  return queueError('TIMEOUT', { message, causeText });
}

export function shedByClient(call: CallSummary): FulcrumError {
  const cause = 'this client makes calls faster than the cluster completes them';
  const text = notSent(call, cause, 'Send it again later, and make fewer calls at once');
  return queueError('OVERLOADED', text, OVERLOAD_RETRY_AFTER_MS);
}

export function queueIsFull(call: CallSummary, waiting: number): FulcrumError {
  const cause = `${waiting} calls are already queued in this client`;
  return queueError('OVERLOADED', notSent(call, cause, 'Wait for some of them, or raise maxWaiting'));
}

export function clientIsClosed(call: Pick<CallSummary, 'title'>): FulcrumError {
  return permanentRefusal('UNAVAILABLE', notSent(call, 'this client is closed'));
}

/** Returns the error for a call that has too few usable replicas because circuit breakers are open. */
export function circuitOpen(
  call: CallSummary,
  { broken, required, received, retryAfterMs }: OpenBreakers,
): FulcrumError {
  const cause =
    `the circuit breakers of ${broken.join(', ')} are open after repeated failures ` +
    `(replicas needed: ${required}, available: ${received})`;
  return new FulcrumError({
    code: 'CIRCUIT_OPEN',
    ...notSent(
      call,
      cause,
      `Try again in ${Math.ceil(retryAfterMs)} ms${received > 0 ? ', or use a lower level' : ''}`,
    ),
    definite: true,
    required,
    received,
    missing: broken,
    retryable: true,
    retryAfterMs,
  });
}

/** The nodes with open circuit breakers, and the numbers of replicas that a call needs and has left. */
export interface OpenBreakers {
  readonly broken: readonly string[];
  readonly required: number;
  readonly received: number;
  readonly retryAfterMs: number;
}

/**
 * Returns the error for an aborted call. Its `definite` flag is false if a write was sent and may still take effect.
 */
export function aborted(call: CallSummary, reason: unknown): FulcrumError {
  const definite = !call.mutates || call.unresolved === 0;
  const outcome = definite
    ? 'Nothing was changed'
    : `It was sent and may have been applied, or may still be; call ${call.resolveCall ?? RESOLVE_CALL_HINT} to find out`;
  const message = `the ${call.title} was aborted by its caller. ${outcome}`;
  return new FulcrumError({ code: 'ABORTED', message, definite, retryable: false }, { cause: reason });
}

/** Returns the error for a call refused by the client's own rate limit. `reason` is the throttle's error. */
export function throttledByClient(call: CallSummary, reason: unknown): FulcrumError {
  const known = reason instanceof FulcrumError ? reason : undefined;
  const { message } = notSent(call, known?.message ?? String(reason));
  const { retryAfterMs } = known ?? {};
  const details = { code: 'THROTTLED', message, definite: true, retryable: true, retryAfterMs } as const;
  return new FulcrumError(details, { cause: reason });
}

/** Returns the error for a call that got its tokens too close to its deadline. */
export function throttledTooLong(call: CallSummary): FulcrumError {
  const cause = 'too little of its timeout was left after it waited for the rate limit';
  const text = notSent(call, cause, 'Send it again, or raise the limit or timeoutMs');
  return new FulcrumError({ code: 'THROTTLED', ...text, definite: true, retryable: true, retryAfterMs: 1 });
}

export function burstExceededError(call: CallSummary, cost: number, burst: number): FulcrumError {
  const cause = `it costs ${cost} tokens, but the burst size of this client's throttle is ${burst}`;
  return permanentRefusal('INVALID_ARGUMENT', notSent(call, cause, 'Raise the burst size, or send a smaller request'));
}
