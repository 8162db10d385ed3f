/** Encodes the non-columnar parts of replies: receipts, errors and pages of keys. */
import { LEVELS } from '../../../core/level.js';
import { POLICIES } from '../../../core/policy.js';
import { GUARANTEES, OPERATION_KINDS, type ReceiptShape } from '../../../core/receipt.js';
import { readNodeName, readBallots, writeBallots } from './ballot-column.js';
import type { FrameReader } from '../frame-reader.js';
import type { FrameWriter } from '../frame-writer.js';
import { BALLOT_TIME_MAX } from '../../../core/register/ballot.js';
import { causeTextOf, ERROR_CODES, REFUSAL_REASONS, type ErrorDetails } from '../../../core/errors.js';
import { UINT_MAX } from './number-column.js';
import { FRAME_OPERATIONS_MAX, KEY_BYTES_MAX } from '../../../core/defaults.js';
import type { ListReply } from '../../../core/requests/request.js';
import { readTexts, writeTexts } from './variable-length-columns.js';

const RECEIPT_FIELD_COUNT = 16;
const REPLICAS_MAX = 255;
const ROUNDS_MAX = 0xffff;

/**
 * Writes the distinct receipts (reports of consistency guarantee and cost) of a batch of replies. Each reply refers to
 * its receipt by index.
 */
export function writeReceipts(writer: FrameWriter, shapes: readonly ReceiptShape[]): void {
  writer.array(shapes.length);
  for (const shape of shapes) writeReceipt(writer, shape);
}

export function readReceipts(reader: FrameReader, countMax: number): ReceiptShape[] {
  const count = reader.array(countMax);
  const shapes: ReceiptShape[] = [];
  for (let i = 0; i < count; i += 1) shapes.push(readReceipt(reader));
  return shapes;
}

/** Writes an enum value as its index in `words`. */
export function writeEnum<T>(writer: FrameWriter, words: readonly T[], word: T): void {
  writer.number(words.indexOf(word));
}

export function readEnum<T>(reader: FrameReader, words: readonly T[]): T {
  return words[reader.uint(words.length - 1)]!;
}

function readNodeNames(reader: FrameReader): string[] {
  const count = reader.array(REPLICAS_MAX);
  const names: string[] = [];
  for (let i = 0; i < count; i += 1) names.push(readNodeName(reader));
  return names;
}

function writeReceipt(writer: FrameWriter, shape: ReceiptShape): void {
  writer.array(RECEIPT_FIELD_COUNT);
  writeEnum(writer, OPERATION_KINDS, shape.operation);
  writeEnum(writer, LEVELS, shape.level);
  writeEnum(writer, POLICIES, shape.policy);
  writeEnum(writer, GUARANTEES, shape.guarantee);
  writer.number(shape.acks);
  writer.number(shape.required);
  writer.texts(shape.replicas);
  writer.texts(shape.missing);
  writer.number(shape.hinted);
  writer.bool(shape.degraded);
  writer.number(shape.durableCopies);
  writer.number(Math.min(shape.rounds, ROUNDS_MAX));
  writer.text(shape.coordinator);
  writer.bool(shape.replayed);
  writer.bool(shape.superseded);
  writer.bool(shape.afterLatencyWrite);
}

function readReceipt(reader: FrameReader): ReceiptShape {
  reader.tuple(RECEIPT_FIELD_COUNT);
  return {
    operation: readEnum(reader, OPERATION_KINDS),
    level: readEnum(reader, LEVELS),
    policy: readEnum(reader, POLICIES),
    guarantee: readEnum(reader, GUARANTEES),
    acks: reader.uint(REPLICAS_MAX),
    required: reader.uint(REPLICAS_MAX),
    replicas: readNodeNames(reader),
    missing: readNodeNames(reader),
    hinted: reader.uint(REPLICAS_MAX),
    degraded: reader.bool(),
    durableCopies: reader.uint(REPLICAS_MAX),
    rounds: reader.uint(ROUNDS_MAX),
    coordinator: readNodeName(reader),
    replayed: reader.bool(),
    superseded: reader.bool(),
    afterLatencyWrite: reader.bool(),
  };
}

const ERROR_FIELD_COUNT = 12;
const MESSAGE_CHARACTERS_MAX = 4_096;
const MESSAGE_BYTES_MAX = MESSAGE_CHARACTERS_MAX * 3;

export function writeErrors(writer: FrameWriter, errors: readonly ErrorDetails[]): void {
  writer.array(errors.length);
  for (const error of errors) {
    const message = error.message.slice(0, MESSAGE_CHARACTERS_MAX);
    writer.array(ERROR_FIELD_COUNT);
    writeEnum(writer, ERROR_CODES, error.code);
    writer.text(message);
    writer.bool(error.definite);
    writer.optional(error.required);
    writer.optional(error.received);
    if (error.missing === undefined) writer.nil();
    else writer.texts(error.missing);
    writer.bool(error.retryable);
    writer.optional(error.retryAfterMs === undefined ? undefined : Math.ceil(error.retryAfterMs));
    writer.optional(error.floor);
    writer.optional(error.reason && REFUSAL_REASONS.indexOf(error.reason));
    writeCause(writer, causeTextOf(error)?.slice(0, MESSAGE_CHARACTERS_MAX), message);
  }
}

/**
 * Writes a cause as a number of UTF-16 code units to copy from the start of the message, and the text that follows them.
 * Most messages start with their cause.
 */
function writeCause(writer: FrameWriter, cause: string | undefined, message: string): void {
  const isPrefix = cause === undefined || message.startsWith(cause);
  writer.optional(isPrefix ? cause?.length : 0);
  writer.text(isPrefix ? '' : cause);
}

function readCause(reader: FrameReader, message: string): string | undefined {
  const shared = reader.optionalUint(message.length);
  const rest = reader.text(MESSAGE_BYTES_MAX);
  return shared === undefined ? undefined : message.slice(0, shared) + rest;
}

export function readErrors(reader: FrameReader, count: number): ErrorDetails[] {
  reader.tuple(count);
  const errors: ErrorDetails[] = [];
  for (let i = 0; i < count; i += 1) errors.push(readError(reader));
  return errors;
}

function readError(reader: FrameReader): ErrorDetails {
  reader.tuple(ERROR_FIELD_COUNT);
  const error = {
    code: readEnum(reader, ERROR_CODES),
    message: reader.text(MESSAGE_BYTES_MAX),
    definite: reader.bool(),
    required: reader.optionalUint(UINT_MAX),
    received: reader.optionalUint(UINT_MAX),
    missing: reader.nil() ? undefined : readNodeNames(reader),
    retryable: reader.bool(),
    retryAfterMs: reader.optionalUint(UINT_MAX),
    floor: reader.optionalUint(BALLOT_TIME_MAX),
  };
  const reason = reader.nil() ? undefined : readEnum(reader, REFUSAL_REASONS);
  return { ...error, reason, causeText: readCause(reader, error.message) };
}

/**
 * Encodes the replies to key listing requests one by one. They are large and rare, so sharing columns between them
 * would not help.
 */
export function writeLists(writer: FrameWriter, lists: readonly ListReply[]): void {
  writer.array(lists.length);
  for (const { keys, deleted, through } of lists) {
    if (through === null) writer.nil();
    else writer.text(through);
    writer.number(keys.length);
    writeTexts(writer, keys);
    writer.number(deleted.length);
    const deletedKeys = deleted.map(({ key }) => key);
    writeTexts(writer, deletedKeys);
    const ballots = deleted.map(({ accepted }) => accepted);
    writeBallots(writer, ballots);
  }
}

export function readLists(reader: FrameReader, count: number): ListReply[] {
  reader.tuple(count);
  const lists: ListReply[] = [];
  for (let i = 0; i < count; i += 1) lists.push(readList(reader));
  return lists;
}

function readList(reader: FrameReader): ListReply {
  const through = reader.nil() ? null : reader.text(KEY_BYTES_MAX);
  const keys = readTexts(reader, reader.uint(FRAME_OPERATIONS_MAX));
  const deletedKeys = readTexts(reader, reader.uint(FRAME_OPERATIONS_MAX));
  const ballots = readBallots(reader, deletedKeys.length, false);
  return { kind: 'keys', keys, deleted: deletedKeys.map((key, at) => ({ key, accepted: ballots[at]! })), through };
}
