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

type TransactionMutation = Transaction | Lock | Release;
type Write = Pick<PendingWrite, 'value' | 'encoding'> | Addition | null;

const MUTATION_KINDS = ['transaction', 'lock', 'release'] as const;
const STORED_WRITE_KINDS = ['none', 'delete', 'bytes', 'msgpack'] as const;
/** All kinds of write in a request. The last three are never stored (rule 26c). */
const WRITE_KINDS = [...STORED_WRITE_KINDS, 'bytes, kept expiry', 'msgpack, kept expiry', 'increment'] as const;
const CHECK_NONE = 0;
const CHECK_ABSENT = 1;
const CHECK_VERSION = 2;
const ATTEMPT_BYTES = ID_BYTES + 2 + 8;

const allocateBytes = slabAllocator(SHARED_STATE_BYTES_MAX);

export function encodeTransactionMutation(mutation: TransactionMutation): Uint8Array {
  const writer = new ByteWriter(allocateBytes(1 + bodyBytes(mutation)));
  writer.uint8(MUTATION_KINDS.indexOf(mutation.kind));
  if (mutation.kind === 'transaction') {
    writer.uint8(TRANSACTION_ACTIONS.indexOf(mutation.action));
    writer.uint16(mutation.items.length);
    for (const item of mutation.items) writeItem(writer, item);
  } else if (mutation.kind === 'lock') {
    writeAttempt(writer, mutation.attempt);
    writer.uint16(mutation.holdMs);
    writer.uint8(Number(mutation.waits));
    encodeWrite(writer, mutation.write, mutation.write?.expiresAt);
  } else {
    writer.id(mutation.attempt);
    writer.uint8(Number(mutation.stamp !== null));
    if (mutation.stamp !== null) writer.version(mutation.stamp);
  }
  return writer.bytes;
}

/**
 * Decodes a transaction, lock or release. A lock's precondition is encoded outside `bytes`, so the caller passes it as
 * `expect`.
 */
export function decodeTransactionMutation(bytes: Uint8Array, expect: Expectation | null): TransactionMutation {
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
  return ATTEMPT_BYTES + 2 + 8 + VERSION_BYTES + encodedWriteSize(write, write?.expiresAt);
}

/** Returns the end offset. */
export function writeIntent(bytes: Uint8Array, at: number, intent: Intent): number {
  const writer = new ByteWriter(bytes, at);
  writeAttempt(writer, intent.attempt);
  writer.uint16(intent.holdMs);
  writer.uint64(intent.recoverAt);
  writer.version(intent.stamp);
  encodeWrite(writer, intent.write, intent.write?.expiresAt);
  return writer.at;
}

/** Decodes the intent at offset `at`. The value of its pending write shares memory with `bytes`. */
export function readIntent(bytes: Uint8Array, at: number): Intent {
  try {
    const reader = new ByteReader(bytes, at);
    const attempt = readAttempt(reader);
    const holdMs = reader.uint16();
    const recoverAt = reader.uint64();
    const stamp = reader.version();
    const kind = STORED_WRITE_KINDS[reader.uint8(STORED_WRITE_KINDS.length - 1)]!;
    return { attempt, holdMs, recoverAt, stamp, write: decodeStoredWrite(reader, kind) };
  } catch (cause) {
    throw new CodecError(`the key's transaction lock is malformed: ${messageOf(cause)}`, { cause });
  }
}

function bodyBytes(mutation: TransactionMutation): number {
  if (mutation.kind === 'lock')
    return ATTEMPT_BYTES + 2 + 1 + encodedWriteSize(mutation.write, mutation.write?.expiresAt);
  if (mutation.kind === 'release') return ID_BYTES + 1 + (mutation.stamp === null ? 0 : VERSION_BYTES);
  let bytes = 1 + 2;
  for (const { key, expect, write } of mutation.items)
    bytes +=
      textBytes(key) +
      1 +
      (expect === null || expect === 'absent' ? 0 : VERSION_BYTES) +
      encodedWriteSize(write, write?.ttlMs);
  return bytes;
}

function readBody(reader: ByteReader, expect: Expectation | null): TransactionMutation {
  const kind = MUTATION_KINDS[reader.uint8(MUTATION_KINDS.length - 1)]!;
  if (kind === 'lock') {
    const attempt = readAttempt(reader);
    return { kind, attempt, holdMs: reader.uint16(), waits: reader.uint8(1) === 1, write: decodeWrite(reader), expect };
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
  writer.uint8(expect === null ? CHECK_NONE : expect === 'absent' ? CHECK_ABSENT : CHECK_VERSION);
  if (expect !== null && expect !== 'absent') writer.version(expect);
  encodeWrite(writer, write, write?.ttlMs);
}

function readItem(reader: ByteReader): TransactionItem {
  const key = reader.text();
  const check = reader.uint8(CHECK_VERSION);
  const expect = check === CHECK_NONE ? null : check === CHECK_ABSENT ? 'absent' : reader.version();
  const write = decodeWrite(reader);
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

function encodedWriteSize(write: Write, expiry = 0): number {
  if (isAddition(write)) return 1 + 3 * SIGNED_BYTES + 8;
  return write?.value == null ? 1 : 1 + 4 + write.value.length + (expiry === KEEP_EXPIRY ? 0 : 8);
}

function encodeWrite(writer: ByteWriter, write: Write, expiry = 0): void {
  if (isAddition(write)) {
    writer.uint8(WRITE_KINDS.indexOf('increment'));
    for (const field of [write.by, write.min, write.max]) writer.signed(field);
    return writer.uint64(expiry);
  }
  if (write?.value == null) return writer.uint8(WRITE_KINDS.indexOf(write === null ? 'none' : 'delete'));
  writer.uint8(WRITE_KINDS.indexOf(expiry === KEEP_EXPIRY ? `${write.encoding}, kept expiry` : write.encoding));
  writer.block(write.value);
  if (expiry !== KEEP_EXPIRY) writer.uint64(expiry);
}

function decodeWrite(reader: ByteReader): LockWrite | null {
  const kind = WRITE_KINDS[reader.uint8(WRITE_KINDS.length - 1)]!;
  if (kind === 'increment')
    return { kind, by: reader.signed(), min: reader.signed(), max: reader.signed(), expiresAt: reader.uint64() };
  if (kind === 'bytes, kept expiry') return { value: reader.block(), encoding: 'bytes', expiresAt: KEEP_EXPIRY };
  if (kind === 'msgpack, kept expiry') return { value: reader.block(), encoding: 'msgpack', expiresAt: KEEP_EXPIRY };
  return decodeStoredWrite(reader, kind);
}

function decodeStoredWrite(reader: ByteReader, kind: (typeof STORED_WRITE_KINDS)[number]): PendingWrite | null {
  if (kind === 'none') return null;
  if (kind === 'delete') return { value: null, encoding: 'bytes', expiresAt: 0 };
  return { value: reader.block(), encoding: kind, expiresAt: reader.uint64() };
}
