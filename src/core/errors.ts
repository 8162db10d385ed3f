/** The single error class, FulcrumError. Adapters map third-party errors to it. */
// Every entry point loads this module. A bundler would drop the same import from an entry point that only re-exports.
import './runtime-features.js';
import type { Receipt } from './receipt.js';
import type { CounterFailure } from './register/counter.js';
import { maskSecrets } from './secret-masking.js';

export const ERROR_CODES = [
  'INVALID_ARGUMENT',
  'UNAVAILABLE',
  'TIMEOUT',
  'CONDITION_FAILED',
  'OUTCOME_UNKNOWN',
  'TOO_OLD',
  'OP_MISMATCH',
  'LEVEL_NOT_MET',
  'THROTTLED',
  'OVERLOADED',
  'CIRCUIT_OPEN',
  'CLOCK_SKEW',
  'STALE_EPOCH',
  'UNAUTHENTICATED',
  'NOT_FOUND',
  'ABORTED',
  'PERMISSION_DENIED',
] as const;
/**
 * Why a call failed. The SDK has already made every safe retry within the call's timeout. "Definite" means that the
 * write was not applied.
 *
 * | Code | Cause | Remedy |
 * |---|---|---|
 * | INVALID_ARGUMENT | The client or node rejected the arguments. | Fix the call as the message says. |
 * | UNAVAILABLE | Too few replicas are reachable. Definite. | Retry, lower the level or read with `allowStale`. |
 * | TIMEOUT | The deadline passed. Definite. | Retry with a longer timeout. |
 * | CONDITION_FAILED | `expect` differs from `currentVersion`. Definite. | Read the key again, or use `update`. |
 * | OUTCOME_UNKNOWN | The write may be applied, now or later. | Call `resolve`, or retry with the same `opId`. |
 * | TOO_OLD | The operation predates the key's deduplication window. Definite. | Retry as a new operation. |
 * | OP_MISMATCH | The `opId` was used for a different write. Definite. | Use one `opId` per write. |
 * | LEVEL_NOT_MET | The write was applied on too few replicas. | Do not repeat it; repair replicates it. |
 * | THROTTLED | A client or node rate limit was hit. Definite. | Wait `retryAfterMs`, or raise the limit. |
 * | OVERLOADED | The node or client is shedding load. Definite. | Wait `retryAfterMs`; reduce concurrency. |
 * | OVERLOADED, not `retryable` | The replicas' disks are full. Definite. | Delete data, or free disk space. |
 * | CIRCUIT_OPEN | Open breakers leave too few replicas. Definite. | Wait `retryAfterMs`, or lower the level. |
 * | CLOCK_SKEW | Clocks differ by over 0.5 s, or cannot be checked. Definite. | Check NTP on the nodes. |
 * | STALE_EPOCH | The policy or membership is changing. Definite. | Retry. |
 * | UNAUTHENTICATED | The token is missing or wrong. | Pass a valid token. |
 * | PERMISSION_DENIED | The user lacks the permission named in the message. Definite. | Ask an administrator. |
 * | NOT_FOUND | No cluster file exists. Only the gateway uses it for a missing key. | Start a cluster, or pass its nodes. |
 * | ABORTED | The call's `signal` was aborted. | If `definite` is false, handle it as OUTCOME_UNKNOWN. |
 */
export type ErrorCode = (typeof ERROR_CODES)[number];

/** One schema validation error in a value. */
export interface ValueIssue {
  readonly message: string;
  /** The path to the invalid field; empty if the error concerns the whole value. */
  readonly path: readonly PropertyKey[];
}

/**
 * The result or error for one key of a `getMany`, `putMany` or `deleteMany` call. `AllSettled` is false if the call
 * rejects after a failure, so that `result` is always defined.
 */
export type Entry<R, AllSettled extends boolean = boolean> =
  | { readonly key: string; readonly ok: true; readonly result: R; readonly error: undefined }
  | FailedEntry<AllSettled>;

// Without `allSettled` this variant never occurs. It stays in the union so that code that tests `ok` compiles.
interface FailedEntry<AllSettled extends boolean> {
  readonly key: string;
  readonly ok: false;
  // Unlike a conditional type, an indexed type lets a mock of a batch call return a failed entry.
  readonly result: { readonly '': never; readonly [other: string]: undefined }[AllSettled extends true ? string : ''];
  readonly error: FulcrumError;
}

/**
 * The refusals that have no error code of their own. The order is part of the wire format, so the two `unsupported`
 * reasons keep their places although no node of this release sends them.
 */
export const REFUSAL_REASONS = [
  'starting',
  'stopping',
  'scan-unsupported',
  'increment-unsupported',
  'op-of-other-key',
] as const;
type RefusalReason = (typeof REFUSAL_REASONS)[number];

/** The serializable fields of a {@link FulcrumError}. */
export interface ErrorDetails {
  readonly code: ErrorCode;
  /** The cause, the effect on the data and the remedy. */
  readonly message: string;
  /** True if the write was certainly not applied. If false, it may have been applied or may still be. */
  readonly definite: boolean;
  /** The number of replicas that the level requires, if the level was not met. */
  readonly required?: number | undefined;
  readonly received?: number | undefined;
  /** The ids of the replicas that did not reply. */
  readonly missing?: readonly string[] | undefined;
  /** For a `lock` call that timed out: the `owner` that the lock's holder gave. Set by the client. */
  readonly owner?: string | undefined;
  /** Whether retrying the same call may succeed. */
  readonly retryable: boolean;
  readonly retryAfterMs?: number | undefined;
  /** Internal: identifies a refusal that the SDK or a node handles itself. */
  readonly reason?: RefusalReason | undefined;
  /**
   * Internal: the cause that `message` states, without the effect and the remedy. A message that claims that nothing was
   * done must have it, if another error may quote this one.
   */
  readonly causeText?: string | undefined;
  /** For TOO_OLD: the cluster time, in microseconds, that a new operation's timestamp must exceed. */
  readonly floor?: number | undefined;
  /**
   * For CONDITION_FAILED: the key's actual version, or `absent`, ready to pass as `expect`. For INVALID_ARGUMENT: the
   * version of a stored value that fails its collection's schema. Set by the client.
   */
  readonly currentVersion?: string | undefined;
  /**
   * For CONDITION_FAILED: reports which replicas were read to check the condition, and with what consistency guarantee.
   */
  readonly receipt?: Receipt | undefined;
  /**
   * Identifies a write whose outcome is unknown. Any process can pass it to `client.resolve(key, error.operation)`.
   * Equals `opId` if the call had one. Set by the client.
   */
  readonly operation?: string | undefined;
  /** The key whose condition, check, increment or validation failed, with any prefix. Set by the client. */
  readonly key?: string | undefined;
  /** The name of the collection's index that refused a value. Set by the client. */
  readonly index?: string | undefined;
  /** Why an increment was refused. A failed check does not set it. Set by the client. */
  readonly incrementFailure?: CounterFailure | undefined;
  /** For an increment with `ttlMs` that a bound refused: the counter's expiry time, if known. Set by the client. */
  readonly expiresAtMs?: number | undefined;
  /** For INVALID_ARGUMENT: the value's schema validation errors. Set by the client. */
  readonly issues?: readonly ValueIssue[] | undefined;
}

/** A hidden property of errors. A WeakMap would slow down garbage collection when overload creates many of them. */
const INTERNAL_FIELDS = Symbol.for('fulcrum.internalErrorFields');
/** Marks the prototype of FulcrumError in every copy of the SDK. */
const BRAND = Symbol.for('fulcrum.FulcrumError');

function internalFieldsOf(error: ErrorDetails): Pick<ErrorDetails, 'reason' | 'causeText'> | undefined {
  return (error as { [INTERNAL_FIELDS]?: ErrorDetails })[INTERNAL_FIELDS];
}

/** Returns the `reason` of the details from which the error was created. */
export function refusalReason(error: FulcrumError): RefusalReason | undefined {
  return internalFieldsOf(error)?.reason;
}

/** Returns the `causeText` of plain details, or of the details from which a FulcrumError was created. */
export function causeTextOf(error: ErrorDetails): string | undefined {
  return error.causeText ?? internalFieldsOf(error)?.causeText;
}

/** An error's message, and the cause that it states. */
export type Explanation = Pick<ErrorDetails, 'message' | 'causeText'>;

/**
 * Builds a message from its parts. A remedy that starts with a capital letter is a sentence of its own, and any other
 * follows the effect after a semicolon.
 */
export function explain(cause: string, effect: string, remedy?: string): Explanation {
  const rest = remedy === undefined ? '' : `${/^[A-Z]/.test(remedy) ? '.' : ';'} ${remedy}`;
  return { message: `${cause}. ${effect}${rest}`, causeText: cause };
}

/**
 * Returns the text with which another error quotes a failed attempt. It omits "Nothing was done" and the advice to
 * retry, which hold for that attempt only and could lead the user to apply a write twice. An OUTCOME_UNKNOWN makes no
 * such claim, so it is quoted in full.
 */
export function quoteCause(error: ErrorDetails): string {
  return (error.code === 'OUTCOME_UNKNOWN' ? undefined : causeTextOf(error)) ?? withoutFinalPeriod(error.message);
}

/** Like {@link quoteCause}, for any thrown value. */
export function quoteThrown(error: unknown): string {
  return error instanceof FulcrumError ? quoteCause(error) : withoutFinalPeriod(messageOf(error));
}

export class FulcrumError extends Error implements ErrorDetails {
  override readonly name = 'FulcrumError';
  readonly code: ErrorCode;
  readonly definite: boolean;
  readonly required: number | undefined;
  readonly received: number | undefined;
  readonly missing: readonly string[] | undefined;
  readonly owner?: string | undefined;
  readonly retryable: boolean;
  readonly retryAfterMs: number | undefined;
  readonly floor: number | undefined;
  readonly currentVersion: string | undefined;
  readonly receipt: Receipt | undefined;
  readonly operation: string | undefined;
  readonly key?: string | undefined;
  readonly index?: string | undefined;
  readonly incrementFailure?: CounterFailure | undefined;
  readonly expiresAtMs?: number | undefined;
  readonly issues: readonly ValueIssue[] | undefined;
  /**
   * For a batch in which some entry failed: all entries, in the order given. Not enumerable, so that a logged error does
   * not list their values.
   */
  declare readonly entries?: readonly Entry<unknown>[] | undefined;
  /** For a change of users that some node has not confirmed: the user's new token. Not enumerable. */
  declare readonly token?: string | undefined;

  constructor(details: ErrorDetails & Pick<FulcrumError, 'entries'>, options?: { cause?: unknown }) {
    super(maskSecrets(details.message), withMaskedCause(options));
    this.code = details.code;
    this.definite = details.definite;
    this.required = details.required;
    this.received = details.received;
    this.missing = details.missing;
    this.owner = details.owner;
    this.retryable = details.retryable;
    this.retryAfterMs = details.retryAfterMs;
    this.floor = details.floor;
    this.currentVersion = details.currentVersion;
    this.receipt = details.receipt;
    this.operation = details.operation;
    this.key = details.key;
    this.index = details.index;
    this.incrementFailure = details.incrementFailure;
    this.expiresAtMs = details.expiresAtMs;
    this.issues = details.issues;
    const { reason, entries } = details;
    if (entries !== undefined) Object.defineProperty(this, 'entries', { value: entries });
    const causeText = causeTextOf(details);
    if (reason !== undefined || causeText !== undefined)
      Object.defineProperty(this, INTERNAL_FIELDS, { value: { reason, causeText } });
  }

  static {
    // A process may load several copies of the SDK, as Next.js does, or both packages. Subclasses keep the usual check.
    function hasInstance(this: unknown, value: unknown): boolean {
      if (this !== FulcrumError) return Function.prototype[Symbol.hasInstance].call(this, value);
      return typeof value === 'object' && value !== null && BRAND in value;
    }
    Object.defineProperty(this.prototype, BRAND, { value: true });
    Object.defineProperty(this, Symbol.hasInstance, { value: hasInstance });
  }

  toJSON(): ErrorDetails {
    const { code, message, definite, required, received, missing, retryable, retryAfterMs, floor } = this;
    const { currentVersion, receipt, operation, key, index, incrementFailure, issues, expiresAtMs } = this;
    return {
      code,
      message,
      definite,
      required,
      received,
      missing,
      owner: this.owner,
      retryable,
      retryAfterMs,
      floor,
      currentVersion,
      receipt,
      operation,
      key,
      index,
      incrementFailure,
      expiresAtMs,
      issues,
    };
  }
}

/**
 * Neither check is enough alone. Under Jest, Node's own errors come from another realm with a different Error class,
 * and some libraries only inherit from `Error.prototype`.
 */
export function isError(value: unknown): value is Error {
  return value instanceof Error || Error.isError(value);
}

/** Replaces a cause that quotes a secret, because a logged error also shows the cause's stack and fields. */
function withMaskedCause(options: { cause?: unknown } | undefined): { cause?: unknown } | undefined {
  if (!isError(options?.cause)) return options;
  const masked = maskSecrets(options.cause.message);
  return masked === options.cause.message ? options : { cause: new Error(masked) };
}

/** Returns the message of any thrown value. */
export function messageOf(error: unknown): string {
  return isError(error) ? error.message : String(error);
}

/** Strips the final period so that a message can be embedded in another. */
export function withoutFinalPeriod(message: string): string {
  return message.replace(/\.$/, '');
}

/** Returns the details of an error for a request that had no effect. */
export function definiteError(code: ErrorCode, text: string | Explanation, retryable: boolean): ErrorDetails {
  if (typeof text === 'string') return { code, message: text, definite: true, retryable };
  return { code, message: text.message, causeText: text.causeText, definite: true, retryable };
}

/** Creates a retryable error for a request that had no effect. */
export function retryableRefusal(code: ErrorCode, text: string | Explanation, cause?: unknown): FulcrumError {
  return new FulcrumError(definiteError(code, text, true), cause === undefined ? undefined : { cause });
}

/** Whether a node rejected the caller's credentials or permissions, which must not be reported as an outage. */
export function isAccessDenied(error: unknown): error is FulcrumError {
  return error instanceof FulcrumError && (error.code === 'PERMISSION_DENIED' || error.code === 'UNAUTHENTICATED');
}

/** Creates a non-retryable error for a request that had no effect. */
export function permanentRefusal(code: ErrorCode, text: string | Explanation, cause?: unknown): FulcrumError {
  return new FulcrumError(definiteError(code, text, false), cause === undefined ? undefined : { cause });
}

export function invalidArgument(message: string, cause?: unknown): FulcrumError {
  return permanentRefusal('INVALID_ARGUMENT', message, cause);
}

/** Creates the error that a closed or closing store returns. */
export function storeClosedError(): FulcrumError {
  const cause = 'The store is closed because its node is stopping';
  return permanentRefusal('UNAVAILABLE', explain(cause, 'Nothing was changed', 'Ask another node.'));
}
