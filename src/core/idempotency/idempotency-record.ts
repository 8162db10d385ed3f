/**
 * Idempotency records (docs/protocol.md rule 20). A record binds a caller's idempotency key to one operation and its
 * outcome for 24 hours, so that any process can retry the write safely.
 */
import { IDEMPOTENCY_LIFETIME_MS } from '../defaults.js';
import { isIncarnation, isNoBallot, isWellFormedBallot, type Ballot } from '../register/ballot.js';
import { GUARANTEES, type Guarantee } from '../receipt.js';
import type { Expectation, Mutation } from '../register/operation.js';
import type { OutcomeEntry } from '../register/outcome-entry.js';
import { SHARED_STATE_BYTES_MAX, slabAllocator } from '../register/slab-allocator.js';
import type { Version } from '../register/version.js';
import type { CounterFailure, CounterResult } from '../register/counter.js';

/** Keys with this prefix are reserved for the cluster's metadata; clients may not use them. */
export const RESERVED_PREFIX = '\u0000';
const RECORD_KEY_PREFIX = `${RESERVED_PREFIX}claim/`;

const IDEMPOTENCY_KEY_LENGTH_MAX = 255;

export interface RecordedOutcome {
  /** False if the write's condition failed. */
  readonly applied: boolean;
  /** Whether the key had a value before the write; null if unknown. */
  readonly existed: boolean | null;
  /** The result of an increment. */
  readonly counter?: CounterResult | undefined;
  /** The index of the item whose check or increment failed a transaction. */
  readonly failedItem?: number | undefined;
  /** Set if the transaction's item failed because its increment was refused. */
  readonly incrementFailure?: CounterFailure | undefined;
  readonly version: Version;
  /** The consistency guarantee of the original reply. The reply to a retry never reports a stronger one. */
  readonly guarantee: Guarantee;
  /** The ballot under which the write was accepted. */
  readonly accepted: Ballot;
}

export interface IdempotencyRecord {
  readonly key: string;
  readonly fingerprint: number;
  /** The operation id that every attempt with this idempotency key uses. */
  readonly operation: Ballot;
  /**
   * True if attempts that are not listed in `attempts` may also run the operation. The id in
   * `operation` can then no longer be replaced.
   */
  readonly shared: boolean;
  /** The attempts that may have applied `operation`, or may still apply it. Default: the record's creator. */
  readonly attempts?: readonly string[] | undefined;
  readonly outcome: RecordedOutcome | null;
}

/** The `key` of a transaction's record. No key is empty, so a single-key write that finds it fails with OP_MISMATCH. */
export const TRANSACTION_TARGET = '';

/** The id of the attempt that created a record. */
export const CREATOR_ATTEMPT = '';

/** Returns the record's listed attempts, except `attempt`. */
export function otherAttempts(
  { attempts = [CREATOR_ATTEMPT] }: IdempotencyRecord,
  attempt: string | undefined,
): string[] {
  return attempts.filter((id) => id !== attempt);
}

/** Completes a record with the outcome that its key has kept in the chosen state of the ballot `accepted`. */
export function withOutcome(record: IdempotencyRecord, entry: OutcomeEntry, accepted: Ballot): IdempotencyRecord {
  const { applied, existed, version, counter, afterLww } = entry;
  const guarantee = afterLww ? 'quorum' : 'linearizable';
  return { ...record, attempts: undefined, outcome: { applied, existed, version, guarantee, accepted, counter } };
}

export function idempotencyRecordKey(idempotencyKey: string): string {
  return RECORD_KEY_PREFIX + idempotencyKey;
}

export function isIdempotencyRecordKey(key: string): boolean {
  return key.startsWith(RECORD_KEY_PREFIX);
}

export function isReservedKey(key: string): boolean {
  return key.startsWith(RESERVED_PREFIX);
}

/** Returns an error message if the idempotency key is invalid. */
export function idempotencyKeyProblem(idempotencyKey: string): string | undefined {
  if (idempotencyKey.length === 0 || idempotencyKey.length > IDEMPOTENCY_KEY_LENGTH_MAX) {
    return `an operation id must have 1 to ${IDEMPOTENCY_KEY_LENGTH_MAX} characters; this one has ${idempotencyKey.length}`;
  }
  return idempotencyKey.isWellFormed()
    ? undefined
    : 'an operation id must be valid Unicode: this one holds half of a surrogate pair';
}

/** Builds the conditional put that stores an idempotency record. */
export function idempotencyRecordPut(record: IdempotencyRecord, expect: Expectation): Mutation {
  const value = encodeIdempotencyRecord(record);
  return { kind: 'put', value, encoding: 'bytes', ttlMs: IDEMPOTENCY_LIFETIME_MS, expect };
}

export function encodeIdempotencyRecord(record: IdempotencyRecord): Uint8Array {
  return utf8Of(formatIdempotencyRecord(record));
}

/** Returns undefined if the value is not a valid idempotency record. */
export function decodeIdempotencyRecord(value: Uint8Array): IdempotencyRecord | undefined {
  return parseIdempotencyRecord(decoder.decode(value));
}

const decoder = new TextDecoder();
const encoder = new TextEncoder();
const allocateBytes = slabAllocator(SHARED_STATE_BYTES_MAX);

/** Encodes text as UTF-8. ASCII text goes into a slab, which is cheaper than a buffer of its own. */
function utf8Of(text: string): Uint8Array {
  const bytes = allocateBytes(text.length);
  return encoder.encodeInto(text, bytes).read === text.length ? bytes : encoder.encode(text);
}

/** Serializes an idempotency record. JSON is used because records are few and should be readable in exports. */
export function formatIdempotencyRecord(record: IdempotencyRecord): string {
  if (record.outcome?.failedItem === undefined) return JSON.stringify(record);
  // The stored format has no `failedItem`. A transaction uses `counter` for it.
  const { failedItem, incrementFailure, ...outcome } = record.outcome;
  return JSON.stringify({ ...record, outcome: { ...outcome, counter: failedItem, incrementFailure } });
}

/** Returns undefined if the text is not a valid idempotency record. */
export function parseIdempotencyRecord(text: string): IdempotencyRecord | undefined {
  const stored = parseStoredRecord(text);
  if (stored?.key !== TRANSACTION_TARGET || stored.outcome === null) return stored;
  const { counter, ...outcome } = stored.outcome;
  return typeof counter === 'number' ? { ...stored, outcome: { ...outcome, failedItem: counter } } : stored;
}

function parseStoredRecord(text: string): IdempotencyRecord | undefined {
  let record: Partial<IdempotencyRecord> | null;
  try {
    record = JSON.parse(text) as Partial<IdempotencyRecord> | null;
  } catch {
    return undefined;
  }
  if (typeof record !== 'object' || record === null) return undefined;
  const { key, fingerprint, operation, shared, outcome, attempts } = record;
  if (typeof key !== 'string' || typeof fingerprint !== 'number' || typeof shared !== 'boolean') return undefined;
  if (typeof operation !== 'object' || (operation as Ballot | null) === null || !isWellFormedBallot(operation))
    return undefined;
  if (outcome === undefined || (outcome !== null && !isOutcome(outcome))) return undefined;
  if (attempts === undefined) return { key, fingerprint, operation, shared, outcome };
  const isList = Array.isArray(attempts) && attempts.every((id) => typeof id === 'string');
  return isList ? { key, fingerprint, operation, shared, outcome, attempts } : undefined;
}

function isOutcome(outcome: Partial<RecordedOutcome>): boolean {
  const { version, guarantee, accepted } = outcome;
  const isValid = isIncarnation(version?.incarnation) && GUARANTEES.includes(guarantee as Guarantee);
  return isValid && accepted !== undefined && (isNoBallot(accepted) || isWellFormedBallot(accepted));
}
