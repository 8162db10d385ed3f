/** Validates and converts the messages of proto/kv.proto to internal requests, and replies back to messages. */
import type { Ballot } from '../../../core/register/ballot.js';
import type { ChooseSlot } from '../../../core/transaction/slot-choice.js';
import type { DecodeBudget } from '../../../core/values/decode-budget.js';
import { FRAME_OPERATIONS_MAX, TOTAL_TIMEOUT_MS } from '../../../core/defaults.js';
import { boundProblem, rangeAfterKey, type KeyRange } from '../../../core/scan/key-range.js';
import { isLevel, type Level } from '../../../core/level.js';
import {
  KEEP_EXPIRY,
  makeOperation,
  readsState,
  type Expectation,
  type ReplicationForm,
  type Mutation,
} from '../../../core/register/operation.js';
import { formatOperationId, parseOperationId, type OperationIdentity } from '../../../core/register/operation-id.js';
import { mayDiverge, type Guarantee, type ReceiptShape } from '../../../core/receipt.js';
import {
  isFound,
  type ListReply,
  type MutateReply,
  type Request,
  type ValueReply,
} from '../../../core/requests/request.js';
import { formatVersion, parseVersion, type Version } from '../../../core/register/version.js';
import { CodecError } from '../../wire/codec-error.js';
import { jsonFromStored, storedFromJson } from './unary-json.js';
import { incrementProblem, makeIncrement } from '../../../core/register/counter.js';
import type { ValueEncoding } from '../../../core/register/state.js';

export interface UnaryGet {
  readonly key: string;
  readonly level: string | number;
  readonly allowStale: boolean;
  /** The version of the value that the caller has cached, or empty if it has none. */
  readonly knownVersion?: string;
  readonly acceptEncoding?: string | number;
  readonly timeoutMs: number;
}

interface UnaryMutation {
  readonly key: string;
  readonly level: string | number;
  readonly timeoutMs: number;
  readonly ifAbsent?: boolean;
  readonly ifVersion?: string;
  readonly operationId: string;
  readonly operationName: string;
}

export interface UnaryPut extends UnaryMutation {
  readonly value: Uint8Array;
  readonly encoding: string | number;
  readonly ttlMs: number;
  readonly keepExpiry: boolean;
}

export interface UnaryIncrement extends UnaryMutation {
  readonly by?: number;
  readonly min?: number;
  readonly max?: number;
  readonly ttlMs: number;
}

export interface UnaryList {
  readonly after: string;
  readonly from: string;
  readonly to: string;
  readonly reverse: boolean;
  readonly limit: number;
  readonly timeoutMs: number;
}

/** Chooses the operation ID, transaction slot and write mode for a request without an ID. */
export interface OperationDefaults {
  mint(key: string): Ballot;
  readonly chooseSlot: ChooseSlot;
  formOf(level: Level | null): ReplicationForm;
}

const LIST_LIMIT_DEFAULT = 1_000;
const TTL_MS_MAX = 8_000_000_000_000;
const GUARANTEE_NAMES: Record<Guarantee, string> = {
  linearizable: 'LINEARIZABLE',
  quorum: 'OVERLAPPING_QUORUMS',
  eventual: 'EVENTUAL',
};

export function toGetRequest(message: UnaryGet): Request {
  const { allowStale, knownVersion = '' } = message;
  const known = knownVersion === '' ? undefined : versionOf('known_version', knownVersion);
  return {
    kind: 'get',
    key: message.key,
    level: levelOf(message.level),
    allowStale,
    known,
    timeoutMs: timeoutOf(message),
  };
}

export function acceptsJson({ acceptEncoding = 'BYTES' }: UnaryGet): boolean {
  return encodingOf(acceptEncoding) === 'json';
}

export function ttlOf({ keepExpiry, ttlMs }: Pick<UnaryPut, 'keepExpiry' | 'ttlMs'>): number {
  if (keepExpiry && ttlMs !== 0) throw new CodecError('ttl_ms and keep_expiry contradict each other');
  return keepExpiry ? KEEP_EXPIRY : ttlMs;
}

export function toPutRequest(message: UnaryPut, minter: OperationDefaults): Request {
  return toMutateRequest(
    message,
    { kind: 'put', ...storedValueOf(message, ttlOf(message)), expect: expectationOf(message) },
    minter,
  );
}

/** Validates a value and its time to live, and converts JSON to the stored encoding. */
export function storedValueOf(
  message: Pick<UnaryPut, 'value' | 'encoding'>,
  ttlMs: number,
  budget?: DecodeBudget,
): { value: Uint8Array; encoding: ValueEncoding; ttlMs: number } {
  const { value } = message;
  if (!Number.isSafeInteger(ttlMs) || ttlMs > TTL_MS_MAX) throw new CodecError(`ttl_ms is at most ${TTL_MS_MAX}`);
  const given = encodingOf(message.encoding);
  const { bytes, encoding } = given === 'json' ? storedFromJson(value, budget) : { bytes: value, encoding: given };
  return { value: new Uint8Array(bytes), encoding, ttlMs };
}

export function toDeleteRequest(message: UnaryMutation, minter: OperationDefaults): Request {
  return toMutateRequest(message, { kind: 'delete', expect: expectationOf(message) }, minter);
}

export function toIncrementRequest(message: UnaryIncrement, minter: OperationDefaults): Request {
  const increment = makeIncrement(message.by ?? 1, message, message.ttlMs);
  const problem = incrementProblem(increment);
  if (problem !== undefined) throw new CodecError(problem);
  return toMutateRequest(message, increment, minter);
}

export function toListRequest(message: UnaryList): Request {
  if (message.limit > FRAME_OPERATIONS_MAX) throw new CodecError(`limit is at most ${FRAME_OPERATIONS_MAX}`);
  return {
    kind: 'list',
    ...remainingRange(message),
    limit: message.limit || LIST_LIMIT_DEFAULT,
    timeoutMs: timeoutOf(message),
  };
}

/** Returns the part of the requested range that follows the key `after`. */
export function remainingRange({ after, from, to, reverse }: UnaryList): KeyRange {
  const problem = boundProblem('after', after);
  if (problem !== undefined) throw new CodecError(problem);
  const range = { from, to, reverse };
  return after === '' ? range : rangeAfterKey(range, after);
}

export function getReplyMessage(reply: ValueReply): Record<string, unknown> {
  const { value, encoding, unchanged, expiresAt = 0 } = reply;
  return {
    found: isFound(reply),
    value: value ?? new Uint8Array(0),
    encoding: encoding.toUpperCase(),
    unchanged: unchanged !== undefined,
    expiresAtMs: Math.ceil(expiresAt / 1_000),
    receipt: receiptMessage(reply),
  };
}

/** Builds a Get response with the value as JSON. Throws INVALID_ARGUMENT if the value cannot be converted. */
export function jsonReplyMessage(reply: ValueReply, stored: Uint8Array): { value: Uint8Array; encoding: string } {
  return { ...getReplyMessage(reply), value: jsonFromStored(stored), encoding: 'JSON' };
}

export function mutateReplyMessage(reply: MutateReply, operationId: string): object {
  const message = { receipt: receiptMessage(reply), operationId };
  if (reply.counter !== undefined) return { ...message, value: reply.counter };
  return reply.existed === null ? message : { ...message, existed: reply.existed };
}

export function listReplyMessage(reply: ListReply): object {
  return { keys: reply.keys, more: reply.through !== null, through: reply.through ?? '' };
}

/** Returns the request's operation ID as text, or '' if the request is not a write. */
export function operationIdOf(request: Request): string {
  return request.kind === 'mutate' ? formatOperationId(request.operation) : '';
}

function toMutateRequest(message: UnaryMutation, mutation: Mutation, minter: OperationDefaults): Request {
  const { key } = message;
  const idempotencyKey = message.operationName || null;
  const byMajority = readsState(mutation) || idempotencyKey !== null;
  const level = byMajority ? majorityLevel(levelOf(message.level)) : levelOf(message.level);
  const again = message.operationId === '' ? undefined : parseOperationIdOrThrow(message.operationId);
  const form = again?.form ?? (byMajority ? 'consensus' : minter.formOf(level));
  const operation = makeOperation(again?.id ?? minter.mint(key), form, mutation);
  return { kind: 'mutate', key, level, operation, idempotencyKey, timeoutMs: timeoutOf(message) };
}

/**
 * Returns the consistency level for a write with a condition or idempotency key. Such writes need a majority, so ONE is
 * rejected and the default is QUORUM.
 */
function majorityLevel(level: Level | null): Level {
  if (level === 'ONE')
    throw new CodecError('an increment, a condition or an operation_name needs level QUORUM or ALL, not ONE');
  return level ?? 'QUORUM';
}

export function parseOperationIdOrThrow(text: string): OperationIdentity {
  const operation = parseOperationId(text);
  if (operation === undefined) {
    throw new CodecError('operation_id was not issued by this cluster; leave it empty for a new operation');
  }
  return operation;
}

/** Parses a consistency level from its protobuf enum name. Unknown enum values arrive as numbers and are rejected. */
export function levelOf(level: string | number): Level | null {
  if (level === 'LEVEL_DEFAULT') return null;
  if (!isLevel(level)) throw new CodecError(`${level} is not a level: ONE, QUORUM or ALL`);
  return level;
}

function encodingOf(encoding: string | number): 'bytes' | 'msgpack' | 'json' {
  if (encoding === 'JSON') return 'json';
  if (encoding === 'BYTES') return 'bytes';
  if (encoding !== 'MSGPACK') throw new CodecError(`${encoding} is not an encoding: BYTES, MSGPACK or JSON`);
  return 'msgpack';
}

export function expectationOf(message: Pick<UnaryMutation, 'ifAbsent' | 'ifVersion'>): Expectation | null {
  if (message.ifAbsent === true) return 'absent';
  return message.ifVersion === undefined ? null : versionOf('if_version', message.ifVersion);
}

function versionOf(field: string, text: string): Version {
  const version = parseVersion(text);
  if (version === undefined) throw new CodecError(`${field} is not a version issued by this cluster`);
  return version;
}

export function timeoutOf(message: { readonly timeoutMs: number }): number {
  return message.timeoutMs === 0 ? TOTAL_TIMEOUT_MS : message.timeoutMs;
}

export function receiptMessage(reply: {
  readonly receipt: ReceiptShape;
  readonly version: Version;
  readonly serverMicros: number;
}): object {
  const { receipt, version, serverMicros } = reply;
  return {
    ...receipt,
    mayDiverge: mayDiverge(receipt),
    guarantee: GUARANTEE_NAMES[receipt.guarantee],
    version: version.time === 0 ? '' : formatVersion(version),
    serverMs: serverMicros / 1_000,
  };
}
