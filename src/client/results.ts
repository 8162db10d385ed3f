/** The result types of reads and writes, and their conversion from wire replies. */
import type { Level } from '../core/level.js';
import type { Policy } from '../core/policy.js';
import { mayDiverge, type Receipt, type ReceiptShape } from '../core/receipt.js';
import { definiteError, FulcrumError, messageOf } from '../core/errors.js';
import { isFound, type ErrorReply, type MutateReply, type ValueReply } from '../core/requests/request.js';
import { formatVersion } from '../core/register/version.js';
import type { ValueCodec } from '../ports/value-codec.js';
import { callerError } from '../core/requests/refusals.js';

// `Found` appears only as the checked type of conditional types, which TypeScript compares bivariantly. A plain
// GetResult<T> is therefore assignable to a ReadResult<T>, and code that builds a result needs no cast.
/** The result of a read. {@link ReadResult} is the form in which `found` narrows the other fields. */
export interface GetResult<T = unknown, Found extends boolean = boolean> {
  readonly key: string;
  readonly found: Found extends true ? true : false;
  /** A private copy of the value. Undefined if the key has no value or `unchanged` is true. */
  readonly value: Found extends true ? T : T | undefined;
  /** An opaque version. Undefined if the key never had a value; a deleted key has the version of its deletion. */
  readonly version: Found extends true ? string : string | undefined;
  /** True if the version equals `knownVersion`, in which case the value was not transferred. */
  readonly unchanged: boolean;
  /** The expiry time in Unix milliseconds on the cluster's clock. Undefined if there is no TTL or no value. */
  readonly expiresAtMs: number | undefined;
  readonly receipt: Receipt;
}

/** The result of a read without `knownVersion`. If `found` is true, `value` and `version` are defined. */
export type ReadResult<T = unknown> = GetResult<T, true> | GetResult<T, false>;

/**
 * The result of a read that may have a `knownVersion`. `value` is defined if `found` is true and `unchanged` is false.
 */
export type ConditionalReadResult<T = unknown> =
  | (GetResult<T, true> & { readonly unchanged: false })
  | (GetResult<T> & { readonly found: true; readonly unchanged: true; readonly version: string })
  | GetResult<T, false>;

/**
 * Widens a read method's result to `Plain`, unless the method's type parameter `Known` has its default, ''. TypeScript
 * checks a mock against the constraint of `Known`, so a mock may return any plain result.
 *
 * All read methods have the same type parameters, and only the client's are overloaded. Otherwise TypeScript would
 * refuse calls on a union, such as `(client.nearCache ?? client).get(key)`.
 */
export type OrPlain<Plain, Known extends string> = { readonly '': never; readonly [version: string]: Plain }[Known];

/** The result of a put or a delete. */
export interface MutateResult {
  readonly key: string;
  /** Whether the key had a value before the write. Undefined if the write was applied without reading the old value. */
  readonly existed: boolean | undefined;
  /** The opaque version that this write created. */
  readonly version: string;
  readonly receipt: Receipt;
}

export interface IncrementResult extends Omit<MutateResult, 'existed'> {
  /** The value right after this increment, also if the call repeats an `opId`. */
  readonly value: number;
  /**
   * For a call with `ttlMs`: the counter's expiry time, as on a read. Undefined if the counter has no expiry, has ended
   * meanwhile, or could not be read.
   */
  readonly expiresAtMs?: number | undefined;
}

export function toGetResult(key: string, reply: ValueReply, codec: ValueCodec): GetResult | FulcrumError {
  const { version, value } = reply;
  const text = version.time === 0 ? undefined : formatVersion(version);
  const receipt = toReceipt(reply.receipt, text, reply.serverMicros);
  const unchanged = reply.unchanged !== undefined;
  const expiresAtMs = reply.expiresAt === undefined ? undefined : Math.ceil(reply.expiresAt / 1_000);
  if (value === null)
    return { key, found: isFound(reply), value: undefined, version: text, unchanged, expiresAtMs, receipt };
  try {
    const decoded = codec.decode(value, reply.encoding);
    return { key, found: true, value: decoded, version: text, unchanged, expiresAtMs, receipt };
  } catch (cause) {
    return undecodableValueError(key, cause);
  }
}

/** The result of an in-process read of the local replica. The value and receipt are built only on access. */
export class LocalReadResult implements Pick<GetResult, 'found' | 'value' | 'receipt'> {
  constructor(
    private readonly reply: ValueReply,
    private readonly codec: ValueCodec,
  ) {}

  get found(): boolean {
    return this.reply.value !== null;
  }

  /** The decoded value. Raw bytes are shared with the store, so copy them if you keep them. */
  get value(): unknown {
    const { value, encoding } = this.reply;
    return value === null || encoding === 'bytes' ? value : this.codec.decode(value, encoding);
  }

  get receipt(): Receipt {
    const { version, receipt, serverMicros } = this.reply;
    return toReceipt(receipt, version.time === 0 ? undefined : formatVersion(version), serverMicros);
  }
}

export function toMutateResult(key: string, reply: MutateReply): MutateResult {
  const version = formatVersion(reply.version);
  const receipt = toReceipt(reply.receipt, version, reply.serverMicros);
  return { key, existed: reply.existed ?? undefined, version, receipt };
}

/** Converts a final error reply. A failed condition or refused increment gets its receipt. */
export function errorFromReply(reply: ErrorReply, key?: string, expectsAbsent = false): FulcrumError {
  const { version, existed, receipt, serverMicros = 0 } = reply;
  const error = callerError(reply, expectsAbsent ? key : undefined);
  const isCondition = error.code === 'CONDITION_FAILED';
  if (!isCondition && error.incrementFailure === undefined) return new FulcrumError(error);
  if (!isCondition || version === undefined) {
    const refused = { ...error, receipt: receipt && toReceipt(receipt, undefined, serverMicros) };
    return new FulcrumError(isCondition ? refused : { ...refused, key });
  }
  const text = version.time === 0 ? undefined : formatVersion(version);
  const currentVersion = existed === false || text === undefined ? 'absent' : text;
  return new FulcrumError({
    ...error,
    message: `${error.message} (current version: ${currentVersion})`,
    key,
    currentVersion,
    receipt: receipt === undefined ? undefined : toReceipt(receipt, text, serverMicros),
  });
}

/**
 * Converts a wire receipt to the public type. Copies the fields one by one, because this runs for every reply and a
 * spread is several times slower.
 */
export function toReceipt(shape: ReceiptShape, version: string | undefined, serverMicros: number): Receipt {
  const receipt = {
    operation: shape.operation,
    level: shape.level,
    policy: shape.policy,
    guarantee: shape.guarantee,
    acks: shape.acks,
    required: shape.required,
    replicas: shape.replicas,
    missing: shape.missing,
    hinted: shape.hinted,
    degraded: shape.degraded,
    durableCopies: shape.durableCopies,
    rounds: shape.rounds,
    coordinator: shape.coordinator,
    replayed: shape.replayed,
    superseded: shape.superseded,
    afterLatencyWrite: shape.afterLatencyWrite,
    mayDiverge: mayDiverge(shape),
    version,
    serverMs: serverMicros / 1_000,
  };
  return shape.local === undefined ? receipt : { ...receipt, local: shape.local };
}

export function undecodableValueError(key: string, cause: unknown): FulcrumError {
  const reason = messageOf(cause);
  const message =
    `the value of ${JSON.stringify(key)} was read but cannot be decoded as MessagePack: ${reason}. ` +
    'The stored bytes are unchanged; put the key again, or read it with the client that wrote it';
  return new FulcrumError({ ...definiteError('INVALID_ARGUMENT', message, false), key }, { cause });
}

/**
 * Returns the consistency report (receipt) for a cache hit. No replica was contacted, so its guarantee is `eventual`.
 */
export function cacheHitReceipt(level: Level, policy: Policy, version: string | undefined): Receipt {
  return {
    operation: 'get',
    level,
    policy,
    guarantee: 'eventual',
    acks: 0,
    required: 0,
    replicas: [],
    missing: [],
    hinted: 0,
    degraded: false,
    durableCopies: 0,
    rounds: 0,
    coordinator: 'near-cache',
    replayed: false,
    superseded: false,
    afterLatencyWrite: false,
    mayDiverge: false,
    version,
    serverMs: 0,
  };
}
