/**
 * Encodes transactions, locks and releases as the value of a request, and intents as part of a state. Locks, releases
 * and intents are also stored. Numbers are sizes in bytes.
 *
 *   transaction: kind 1 | action 1 | item count 2 | (key | check 1 | [version 22] | write) for each item
 *   lock: kind 1 | attempt | holdMs 2 | waits 1 | write
 *   release: kind 1 | attempt id 16 | has stamp 1 | [stamp 22]
 *   intent: attempt | holdMs 2 | recoverAt 8 | stamp 22 | write
 *   attempt: id 16 | slot 2 | generation 8
 *   write: kind 1 | [length 4, value, or by 9, min 9, max 9] | [TTL of an item, otherwise expiry time 8]
 */
import { messageOf } from '../../core/errors.js';
import { isAddition, makeIncrement, type Addition } from '../../core/register/counter.js';
import { KEEP_EXPIRY, type Expectation } from '../../core/register/operation.js';
import { SHARED_STATE_BYTES_MAX, slabAllocator } from '../../core/register/slab-allocator.js';
import {
  ByteReader,
  ByteWriter,
  ID_BYTES,
  SIGNED_BYTES,
  textBytes,
  VERSION_BYTES,
} from '../../core/transaction/byte-cursor.js';
import type { TransactionAttempt, Intent, Lock, LockWrite, PendingWrite, Release } from '../../core/register/intent.js';
import { SLOT_COUNT } from '../../core/transaction/slot.js';
import {
  TRANSACTION_ACTIONS,
  TRANSACTION_KEYS_MAX,
  type Transaction,
  type TransactionItem,
} from '../../core/register/transaction.js';
import { CodecError } from './codec-error.js';

type Transactional = Transaction | Lock | Release;
type Write = Pick<PendingWrite, 'value' | 'encoding'> | Addition | null;

const KINDS = ['transaction', 'lock', 'release'] as const;
const STORED_WRITES = ['none', 'delete', 'bytes', 'msgpack'] as const;
/** The further kinds need wire version 13, and are never stored (rule 26c). */
const WRITES = [...STORED_WRITES, 'bytes, kept expiry', 'msgpack, kept expiry', 'increment'] as const;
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
  return ATTEMPT_BYTES + 2 + 8 + VERSION_BYTES + writeBytes(write, write?.expiresAt);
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
    const recoverAt = reader.uint64();
    const stamp = reader.version();
    const kind = STORED_WRITES[reader.uint8(STORED_WRITES.length - 1)]!;
    return { attempt, holdMs, recoverAt, stamp, write: readStoredWrite(reader, kind) };
  } catch (cause) {
    throw new CodecError(`the key's transaction lock is malformed: ${messageOf(cause)}`, { cause });
  }
}

function bodyBytes(mutation: Transactional): number {
  if (mutation.kind === 'lock') return ATTEMPT_BYTES + 2 + 1 + writeBytes(mutation.write, mutation.write?.expiresAt);
  if (mutation.kind === 'release') return ID_BYTES + 1 + (mutation.stamp === null ? 0 : VERSION_BYTES);
  let bytes = 1 + 2;
  for (const { key, expect, write } of mutation.items)
    bytes +=
      textBytes(key) +
      1 +
      (expect === null || expect === 'absent' ? 0 : VERSION_BYTES) +
      writeBytes(write, write?.ttlMs);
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
  if (isAddition(write)) return { key, expect, write: makeIncrement(write.by, write, write.expiresAt) };
  return { key, expect, write: write && { value: write.value, encoding: write.encoding, ttlMs: write.expiresAt } };
}

function writeAttempt(writer: ByteWriter, attempt: TransactionAttempt): void {
  writer.id(attempt);
  writer.uint16(attempt.slot);
  writer.uint64(attempt.generation);
}

function readAttempt(reader: ByteReader): TransactionAttempt {
  return {
    time: reader.uint64(),
    incarnation: reader.incarnation(),
    slot: reader.uint16(SLOT_COUNT - 1),
    generation: reader.uint64(),
  };
}

function writeBytes(write: Write, expiry = 0): number {
  if (isAddition(write)) return 1 + 3 * SIGNED_BYTES + 8;
  return write?.value == null ? 1 : 1 + 4 + write.value.length + (expiry === KEEP_EXPIRY ? 0 : 8);
}

function writeWrite(writer: ByteWriter, write: Write, expiry = 0): void {
  if (isAddition(write)) {
    writer.uint8(WRITES.indexOf('increment'));
    for (const field of [write.by, write.min, write.max]) writer.signed(field);
    return writer.uint64(expiry);
  }
  if (write?.value == null) return writer.uint8(WRITES.indexOf(write === null ? 'none' : 'delete'));
  writer.uint8(WRITES.indexOf(expiry === KEEP_EXPIRY ? `${write.encoding}, kept expiry` : write.encoding));
  writer.block(write.value);
  if (expiry !== KEEP_EXPIRY) writer.uint64(expiry);
}

function readWrite(reader: ByteReader): LockWrite | null {
  const kind = WRITES[reader.uint8(WRITES.length - 1)]!;
  if (kind === 'increment')
    return { kind, by: reader.signed(), min: reader.signed(), max: reader.signed(), expiresAt: reader.uint64() };
  if (kind === 'bytes, kept expiry') return { value: reader.block(), encoding: 'bytes', expiresAt: KEEP_EXPIRY };
  if (kind === 'msgpack, kept expiry') return { value: reader.block(), encoding: 'msgpack', expiresAt: KEEP_EXPIRY };
  return readStoredWrite(reader, kind);
}

function readStoredWrite(reader: ByteReader, kind: (typeof STORED_WRITES)[number]): PendingWrite | null {
  if (kind === 'none') return null;
  if (kind === 'delete') return { value: null, encoding: 'bytes', expiresAt: 0 };
  return { value: reader.block(), encoding: kind, expiresAt: reader.uint64() };
}
