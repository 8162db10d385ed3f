/**
 * The encoding of a register's state, used both on the wire and on disk. Numbers are sizes in bytes.
 *
 *   format 1 | flags 1 | version 22 | windowFloor 8 | [expiresAt 8] | [owner: length 1, name, incarnation 8]
 *   | [intent] | [retained outcomes: floor 8, length 4, entries] | window length 4, window | [value length 4, value]
 */
import type { Micros, ProcessId } from '../../core/register/ballot.js';
import { valueProblem } from '../../core/limits/key-value-limits.js';
import { OpWindow } from '../../core/register/op-window.js';
import {
  INCARNATION_BYTES,
  readUint16,
  readUint32,
  writeUint16,
  writeUint32,
} from '../../core/register/packed-numbers.js';
import { SHARED_STATE_BYTES_MAX, slabAllocator } from '../../core/register/slab-allocator.js';
import { State } from '../../core/register/state.js';
import type { Version } from '../../core/register/version.js';
import type { RecordReadMode } from '../../ports/codecs.js';
import { CodecError } from './codec-error.js';
import { packName, unpackName, writeIncarnation, writeName, readTime, TIME_BYTES, writeTime } from './packed-fields.js';
import { bytesField, type FieldCodec } from './field-codecs.js';
import { readIncarnation } from '../../core/register/interned-incarnations.js';
import { pendingBytes } from '../../core/register/intent.js';
import { intentBytes, readIntent, writeIntent } from './transaction-codec.js';
import { RetainedOutcomes } from '../../core/register/retained-outcomes.js';

const FORMAT = 2;
/** The format of a state with retained outcomes. */
const FORMAT_WITH_RETAINED = 3;

const HAS_VALUE = 1;
const MSGPACK = 2;
const EXPIRES = 4;
const HAS_OWNER = 8;
const BLIND = 16;
const LWW = 32;
const HAS_INTENT = 64;
/**
 * Flag: the state's content was lost to disk damage. Such a state is only stored locally, and never sent to peers
 * (docs/protocol.md rule 28).
 */
const DAMAGED = 128;

const NO_BYTES = new Uint8Array(0);

const FLAGS_AT = 1;
const VERSION_AT = 2;
const VERSION_BYTES = TIME_BYTES + INCARNATION_BYTES + 4 + 2;
const WINDOW_FLOOR_AT = VERSION_AT + VERSION_BYTES;
const HEAD_BYTES = WINDOW_FLOOR_AT + TIME_BYTES;
const LENGTH_BYTES = 4;

/**
 * Small encoded states share one buffer because they are short-lived: the node's record cache copies the ones it keeps.
 */
const allocateBytes = slabAllocator(SHARED_STATE_BYTES_MAX);

/** Returns the encoded state. The array is cached, so do not modify it. */
export function encodeState(state: State): Uint8Array {
  return state.packed ?? pack(state);
}

/** Decodes a state from a private copy of `bytes`. Throws {@link CodecError} for malformed input. */
export function decodeState(bytes: Uint8Array): State {
  const state = decodeStoredState(bytes);
  if (state.isDamaged) throw new CodecError('the encoded key state has unknown flags');
  return state;
}

/** Like {@link decodeState}, but the state may be a damaged one. */
export function decodeStoredState(bytes: Uint8Array): State {
  const state = decodeFullState(bytes);
  if (!state.isDamaged && OpWindow.fromBytes(state.window.bytes) === undefined)
    throw new CodecError("the key's stored list of recent operations is damaged");
  if (state.retained?.isWellFormed === false) throw new CodecError("the key's retained outcomes are damaged");
  return state;
}

/**
 * Returns a decoder for key states that this process encoded itself. It skips validating their list of recent
 * operations.
 */
export function trustedStateDecoder(reading: RecordReadMode): (bytes: Uint8Array) => State {
  return reading === 'lent' ? unpack : reading === 'windowless' ? decodeWithoutWindow : decodeFullState;
}

function decodeFullState(bytes: Uint8Array): State {
  return unpack(copyOf(bytes));
}

function decodeWithoutWindow(bytes: Uint8Array): State {
  if ((bytes[FLAGS_AT]! & (HAS_INTENT | DAMAGED)) !== 0) return decodeFullState(bytes);
  return unpack(bytes, true);
}

function copyOf(bytes: Uint8Array): Uint8Array {
  const copy = allocateBytes(bytes.length);
  copy.set(bytes);
  return copy;
}

/** Decodes a key's state received from another node, and enforces the same value size limit as for clients. */
export function readState(bytes: Uint8Array): State {
  const state = decodeState(bytes);
  // Pass only the length, because accessing `value` would allocate a view that the state retains.
  const problem = valueProblem({ length: state.valueLength }, state.encoding);
  if (problem !== undefined) throw new CodecError(problem);
  return state;
}

/** Returns the number of bytes that {@link writeState} writes. */
export function stateBytes({ expiresAt, owner, hasValue, size, intent, retained }: State): number {
  const retainedBytes = retained === null ? 0 : TIME_BYTES + LENGTH_BYTES;
  const lockBytes = intent === null ? 0 : intentBytes(intent) - pendingBytes(intent);
  const ownerBytes = owner === null ? 0 : 1 + packName(owner.node).length + INCARNATION_BYTES;
  return (
    HEAD_BYTES +
    (expiresAt === 0 ? 0 : TIME_BYTES) +
    ownerBytes +
    lockBytes +
    retainedBytes +
    LENGTH_BYTES * (hasValue ? 2 : 1) +
    size
  );
}

export function writeState(state: State, bytes: Uint8Array, start: number): void {
  if (state.packed !== null) return bytes.set(state.packed, start);
  const { owner, retained, isDamaged } = state;
  bytes[start] = retained === null ? FORMAT : FORMAT_WITH_RETAINED;
  bytes[start + FLAGS_AT] = flagsOf(state);
  writeVersion(bytes, start + VERSION_AT, state.version);
  writeTime(bytes, start + WINDOW_FLOOR_AT, state.windowFloor);
  let at = start + HEAD_BYTES;
  if (state.expiresAt !== 0) {
    writeTime(bytes, at, state.expiresAt);
    at += TIME_BYTES;
  }
  if (owner !== null) at = writeOwner(bytes, at, owner);
  if (state.intent !== null) at = writeIntent(bytes, at, state.intent);
  if (retained !== null) at = writeRetained(bytes, at, retained);
  at = writeBlock(bytes, at, isDamaged ? NO_BYTES : state.window.bytes);
  if (state.hasValue) writeBlock(bytes, at, isDamaged ? NO_BYTES : state.value!);
}

function pack(state: State): Uint8Array {
  const bytes = allocateBytes(stateBytes(state));
  writeState(state, bytes, 0);
  const valueAt = state.hasValue ? bytes.length - state.valueLength : -1;
  const windowEnd = state.hasValue ? valueAt - LENGTH_BYTES : bytes.length;
  state.keepPacked({ bytes, windowAt: windowEnd - state.window.bytes.length, windowEnd, valueAt });
  return bytes;
}

/** The state refers to `bytes`, unless `isValueOnly` makes it a copy without the window and the retained outcomes. */
function unpack(bytes: Uint8Array, isValueOnly = false): State {
  const flags = readFlags(bytes);
  let at = HEAD_BYTES;
  let expiresAt: Micros = 0;
  if ((flags & EXPIRES) !== 0) {
    requireBytes(bytes, at, TIME_BYTES);
    expiresAt = readTime(bytes, at);
    at += TIME_BYTES;
  }
  let owner: ProcessId | null = null;
  if ((flags & HAS_OWNER) !== 0) {
    owner = readOwner(bytes, at);
    at += 1 + bytes[at]! + INCARNATION_BYTES;
  }
  const intent = (flags & HAS_INTENT) === 0 ? null : readIntent(bytes, at);
  if (intent !== null) at += intentBytes(intent);
  let retained: RetainedOutcomes | null = null;
  if (bytes[0] === FORMAT_WITH_RETAINED) {
    if (!isValueOnly) retained = readRetained(bytes, at);
    at = endOfBlock(bytes, at + TIME_BYTES);
  }
  const windowAt = at + LENGTH_BYTES;
  const windowEnd = endOfBlock(bytes, at);
  const hasValue = (flags & HAS_VALUE) !== 0;
  const valueAt = hasValue ? windowEnd + LENGTH_BYTES : -1;
  const end = hasValue ? endOfBlock(bytes, windowEnd) : windowEnd;
  if (end !== bytes.length) throw new CodecError('the encoded key state has unexpected trailing bytes');
  const head = {
    version: readVersion(bytes, VERSION_AT),
    value: isValueOnly && hasValue ? copyOf(bytes.subarray(valueAt)) : null,
    encoding: (flags & MSGPACK) === 0 ? 'bytes' : 'msgpack',
    expiresAt,
    owner,
    blind: (flags & BLIND) !== 0,
    lww: (flags & LWW) !== 0,
    window: OpWindow.EMPTY,
    windowFloor: readTime(bytes, WINDOW_FLOOR_AT),
    retained,
    intent,
    isDamaged: (flags & DAMAGED) !== 0,
  } as const;
  return isValueOnly ? new State(head) : new State(head, { bytes, windowAt, windowEnd, valueAt });
}

function readFlags(bytes: Uint8Array): number {
  requireBytes(bytes, 0, HEAD_BYTES);
  if (bytes[0] !== FORMAT && bytes[0] !== FORMAT_WITH_RETAINED)
    throw new CodecError(`the encoded key state has unknown format ${bytes[0]}`);
  return bytes[FLAGS_AT]!;
}

function flagsOf(state: State): number {
  return (
    (state.hasValue ? HAS_VALUE : 0) |
    (state.encoding === 'msgpack' ? MSGPACK : 0) |
    (state.expiresAt === 0 ? 0 : EXPIRES) |
    (state.owner === null ? 0 : HAS_OWNER) |
    (state.intent === null ? 0 : HAS_INTENT) |
    (state.blind ? BLIND : 0) |
    (state.lww ? LWW : 0) |
    (state.isDamaged ? DAMAGED : 0)
  );
}

function writeVersion(bytes: Uint8Array, at: number, version: Version): void {
  writeTime(bytes, at, version.time);
  writeIncarnation(bytes, at + 8, version.incarnation);
  writeUint32(bytes, at + 16, version.sub);
  writeUint16(bytes, at + 20, version.index);
}

function readVersion(bytes: Uint8Array, at: number): Version {
  return {
    time: readTime(bytes, at),
    incarnation: readIncarnation(bytes, at + 8),
    sub: readUint32(bytes, at + 16),
    index: readUint16(bytes, at + 20),
  };
}

function writeOwner(bytes: Uint8Array, start: number, { node, incarnation }: ProcessId): number {
  const at = writeName(bytes, start, node);
  writeIncarnation(bytes, at, incarnation);
  return at + INCARNATION_BYTES;
}

function readOwner(bytes: Uint8Array, at: number): ProcessId {
  requireBytes(bytes, at, 1);
  const length = bytes[at]!;
  requireBytes(bytes, at, 1 + length + INCARNATION_BYTES);
  return { node: unpackName(bytes, at + 1, length), incarnation: readIncarnation(bytes, at + 1 + length) };
}

function writeRetained(bytes: Uint8Array, at: number, retained: RetainedOutcomes): number {
  writeTime(bytes, at, retained.floor);
  return writeBlock(bytes, at + TIME_BYTES, retained.bytes);
}

/**
 * Decodes a key's retained outcomes into a copy. The key's next state inherits them, so they must stay valid after
 * `bytes` is reused.
 */
function readRetained(bytes: Uint8Array, at: number): RetainedOutcomes {
  const start = at + TIME_BYTES + LENGTH_BYTES;
  const end = endOfBlock(bytes, at + TIME_BYTES);
  return new RetainedOutcomes(readTime(bytes, at), end === start ? undefined : copyOf(bytes.subarray(start, end)));
}

function writeBlock(bytes: Uint8Array, at: number, block: Uint8Array): number {
  writeUint32(bytes, at, block.length);
  if (block.length > 0) bytes.set(block, at + LENGTH_BYTES);
  return at + LENGTH_BYTES + block.length;
}

/** Returns the end offset of the length-prefixed block at `at`. */
function endOfBlock(bytes: Uint8Array, at: number): number {
  requireBytes(bytes, at, LENGTH_BYTES);
  const length = readUint32(bytes, at);
  requireBytes(bytes, at, LENGTH_BYTES + length);
  return at + LENGTH_BYTES + length;
}

function requireBytes(bytes: Uint8Array, at: number, count: number): void {
  if (at + count > bytes.length) throw new CodecError('the encoded key state is truncated');
}

/** The codec for a key's state (its value and metadata) inside a MessagePack message. */
export const stateField: FieldCodec<State> = {
  pack: encodeState,
  unpack: (raw) => readState(bytesField.unpack(raw)),
};
