/**
 * Encodes transactions, locks and releases as the value of a request, and intents as part of a state. Locks, releases
 * and intents are also stored. Numbers are sizes in bytes.
 *
 *   transaction: kind 1 | action 1 | item count 2 | (key | check 1 | [version 22] | write) for each item
 *   lock: kind 1 | attempt | holdMs 2 | waits 1 | write
 *   release: kind 1 | attempt id 16 | has stamp 1 | [stamp 22]
 *   intent: attempt | holdMs 2 | recoverAt 8 | stamp 22 | write
 *   attempt: id 16 | slot 2 | generation 8
 *   write: kind 1 | [length 4, value | TTL of an item, otherwise expiry time 8]
 */
import { messageOf } from '../../core/errors.js';
import type { Expectation } from '../../core/register/operation.js';
import { SHARED_STATE_BYTES_MAX, slabAllocator } from '../../core/register/slab-allocator.js';
import { ByteReader, ByteWriter, ID_BYTES, textBytes, VERSION_BYTES } from '../../core/transaction/byte-cursor.js';
import type { Attempt, Intent, Lock, PendingWrite, Release } from '../../core/register/intent.js';
import { SLOT_COUNT } from '../../core/transaction/slot.js';
import {
  TRANSACTION_ACTIONS,
  TRANSACTION_KEYS_MAX,
  type Transaction,
  type TransactionItem,
} from '../../core/register/transaction.js';
import { CodecError } from './codec-error.js';

type Transactional = Transaction | Lock | Release;
type Write = Pick<PendingWrite, 'value' | 'encoding'> | null;

const KINDS = ['transaction', 'lock', 'release'] as const;
const WRITES = ['none', 'delete', 'bytes', 'msgpack'] as const;
const UNCHECKED = 0;
const ABSENT = 1;
const VERSION = 2;
const ATTEMPT_BYTES = ID_BYTES + 2 + 8;

const allocateBytes = slabAllocator(SHARED_STATE_BYTES_MAX);

export function encodeTransactional(mutation: Transactional): Uint8Array {
  const writer = new ByteWriter(allocateBytes(1 + bodyBytes(mutation)));
  writer.uint8(KINDS.indexOf(mutation.kind));
  if (mutation.kind === 'transaction') {
    writer.uint8(TRANSACTION_ACTIONS.indexOf(mutation.action));
    writer.uint16(mutation.items.length);
    for (const item of mutation.items) writeItem(writer, item);
  } else if (mutation.kind === 'lock') {
    writeAttempt(writer, mutation.attempt);
    writer.uint16(mutation.holdMs);
    writer.uint8(Number(mutation.waits));
    writeWrite(writer, mutation.write, mutation.write?.expiresAt);
  } else {
    writer.id(mutation.attempt);
    writer.uint8(Number(mutation.stamp !== null));
    if (mutation.stamp !== null) writer.version(mutation.stamp);
  }
  return writer.bytes;
}

/** `expect` is a lock's check, which travels in the request's own columns. */
export function decodeTransactional(bytes: Uint8Array, expect: Expectation | null): Transactional {
  try {
    const reader = new ByteReader(bytes);
    const mutation = readBody(reader, expect);
    reader.end();
    return mutation;
  } catch (cause) {
    throw new CodecError(`the transaction request is malformed: ${messageOf(cause)}`, { cause });
  }
}

export function intentBytes({ write }: Intent): number {
  return ATTEMPT_BYTES + 2 + 8 + VERSION_BYTES + writeBytes(write);
}

/** Returns the end offset. */
export function writeIntent(bytes: Uint8Array, at: number, intent: Intent): number {
  const writer = new ByteWriter(bytes, at);
  writeAttempt(writer, intent.attempt);
  writer.uint16(intent.holdMs);
  writer.uint64(intent.recoverAt);
  writer.version(intent.stamp);
  writeWrite(writer, intent.write, intent.write?.expiresAt);
  return writer.at;
}

/** The pending value is a view of `bytes`. */
export function readIntent(bytes: Uint8Array, at: number): Intent {
  try {
    const reader = new ByteReader(bytes, at);
    const attempt = readAttempt(reader);
    const holdMs = reader.uint16();
    return { attempt, holdMs, recoverAt: reader.uint64(), stamp: reader.version(), write: readWrite(reader) };
  } catch (cause) {
    throw new CodecError(`the key's transaction lock is malformed: ${messageOf(cause)}`, { cause });
  }
}

function bodyBytes(mutation: Transactional): number {
  if (mutation.kind === 'lock') return ATTEMPT_BYTES + 2 + 1 + writeBytes(mutation.write);
  if (mutation.kind === 'release') return ID_BYTES + 1 + (mutation.stamp === null ? 0 : VERSION_BYTES);
  let bytes = 1 + 2;
  for (const { key, expect, write } of mutation.items)
    bytes += textBytes(key) + 1 + (expect === null || expect === 'absent' ? 0 : VERSION_BYTES) + writeBytes(write);
  return bytes;
}

function readBody(reader: ByteReader, expect: Expectation | null): Transactional {
  const kind = KINDS[reader.uint8(KINDS.length - 1)]!;
  if (kind === 'lock') {
    const attempt = readAttempt(reader);
    return { kind, attempt, holdMs: reader.uint16(), waits: reader.uint8(1) === 1, write: readWrite(reader), expect };
  }
  if (expect !== null) throw new RangeError('only a lock has a condition');
  if (kind === 'release')
    return { kind, attempt: reader.id(), stamp: reader.uint8(1) === 1 ? reader.version() : null, expect };
  const action = TRANSACTION_ACTIONS[reader.uint8(TRANSACTION_ACTIONS.length - 1)]!;
  const count = reader.uint16();
  if (count > TRANSACTION_KEYS_MAX)
    throw new RangeError(`it may have at most ${TRANSACTION_KEYS_MAX} keys, not ${count}`);
  return { kind, action, items: reader.list(count, readItem), expect };
}

function writeItem(writer: ByteWriter, { key, expect, write }: TransactionItem): void {
  writer.text(key);
  writer.uint8(expect === null ? UNCHECKED : expect === 'absent' ? ABSENT : VERSION);
  if (expect !== null && expect !== 'absent') writer.version(expect);
  writeWrite(writer, write, write?.ttlMs);
}

function readItem(reader: ByteReader): TransactionItem {
  const key = reader.text();
  const check = reader.uint8(VERSION);
  const expect = check === UNCHECKED ? null : check === ABSENT ? 'absent' : reader.version();
  const write = readWrite(reader);
  return { key, expect, write: write && { value: write.value, encoding: write.encoding, ttlMs: write.expiresAt } };
}

function writeAttempt(writer: ByteWriter, attempt: Attempt): void {
  writer.id(attempt);
  writer.uint16(attempt.slot);
  writer.uint64(attempt.generation);
}

function readAttempt(reader: ByteReader): Attempt {
  return {
    time: reader.uint64(),
    incarnation: reader.incarnation(),
    slot: reader.uint16(SLOT_COUNT - 1),
    generation: reader.uint64(),
  };
}

function writeBytes(write: Write): number {
  return write?.value == null ? 1 : 1 + 4 + write.value.length + 8;
}

function writeWrite(writer: ByteWriter, write: Write, expiry = 0): void {
  writer.uint8(WRITES.indexOf(write === null ? 'none' : write.value === null ? 'delete' : write.encoding));
  if (write?.value == null) return;
  writer.block(write.value);
  writer.uint64(expiry);
}

function readWrite(reader: ByteReader): PendingWrite | null {
  const kind = WRITES[reader.uint8(WRITES.length - 1)]!;
  if (kind === 'none') return null;
  if (kind === 'delete') return { value: null, encoding: 'bytes', expiresAt: 0 };
  return { value: reader.block(), encoding: kind, expiresAt: reader.uint64() };
}
