/**
 * The disk encoding of a replica's record for one key. Numbers are sizes in bytes.
 *
 *   record: format 1 | checksum 4 | flags 1 | maxOpTime 8 | [promised] | [accepted] | [state]
 *   ballot: time 8 | sub 4 | incarnation 8 | name length 1 | name
 *
 * Empty ballots are omitted. So is the promised ballot if it equals the accepted one, which is the usual case.
 */
import { crc32 } from 'node:zlib';
import { BALLOT_SUB_MAX, isNoBallot, NO_BALLOT, sameBallot, type Ballot } from '../../core/register/ballot.js';
import { INCARNATION_BYTES, readUint32, writeUint32 } from '../../core/register/packed-numbers.js';
import type { ReplicaRecord } from '../../core/register/register.js';
import { SHARED_STATE_BYTES_MAX, slabAllocator } from '../../core/register/slab-allocator.js';
import type { State } from '../../core/register/state.js';
import type { RecordCodec } from '../../ports/codecs.js';
import { CodecError } from '../wire/codec-error.js';
import {
  packName,
  unpackName,
  writeIncarnation,
  writeName,
  readTime,
  TIME_BYTES,
  writeTime,
} from '../wire/packed-fields.js';
import {
  decodeState,
  decodeStoredState,
  encodeState,
  trustedStateDecoder,
  stateBytes,
  writeState,
} from '../wire/state-codec.js';
import { readIncarnation } from '../../core/register/interned-incarnations.js';

const FORMAT = 1;

const HAS_PROMISED_BALLOT = 1;
const HAS_ACCEPTED_BALLOT = 2;
const PROMISED_IS_ACCEPTED = 4;
const HAS_VALUE = 8;
const KNOWN_FLAGS = 15;

const CHECKSUM_OFFSET = 1;
/** Offset of the flags byte in an encoded record. The checksum covers everything from here to the end. */
const FLAGS_OFFSET = 5;
/**
 * Size of a record's fixed-length fields (flags and maxOpTime), excluding the format byte and checksum that are added
 * on disk.
 */
const FIXED_BYTES = 1 + TIME_BYTES;
const HEAD_BYTES = FLAGS_OFFSET + FIXED_BYTES;

const SUB_COUNTER_OFFSET = TIME_BYTES;
const INCARNATION_OFFSET = SUB_COUNTER_OFFSET + 4;
const NAME_LENGTH_OFFSET = INCARNATION_OFFSET + INCARNATION_BYTES;
const NODE_NAME_OFFSET = NAME_LENGTH_OFFSET + 1;

const allocateBytes = slabAllocator(16 * 1024);

/** Grows to fit the largest record. Allocating a buffer per record costs more than encoding the record. */
let scratch = new Uint8Array(0);

function scratchBytes(length: number): Uint8Array {
  if (length > scratch.length) scratch = new Uint8Array(2 * length);
  return scratch.subarray(0, length);
}

/**
 * Encodes a record into a shared buffer; copy the result before retaining it. Throws {@link CodecError} for an
 * inconsistent record.
 */
export function encodeRecord(record: ReplicaRecord): Uint8Array {
  return encodeWith(allocateBytes, record);
}

/** Encodes records that are not kept, into one buffer. Null becomes an empty array. */
export function encodeRecords(records: readonly (ReplicaRecord | null)[]): Uint8Array[] {
  const sizes = records.map((record) => (record === null ? 0 : FLAGS_OFFSET + recordBytes(record)));
  const { buffer } = Buffer.allocUnsafeSlow(sizes.reduce((sum, size) => sum + size, 0));
  let offset = 0;
  return records.map((record, at) => {
    const bytes = new Uint8Array(buffer, offset, sizes[at]);
    offset += bytes.length;
    return record === null ? bytes : encodeInto(bytes, record);
  });
}

function encodeWith(allocate: (length: number) => Uint8Array, record: ReplicaRecord): Uint8Array {
  // A large state stays cached, so encode it into its own buffer. This lets the shared network buffers that it
  // references be garbage collected.
  if (record.state !== null && record.state.size > SHARED_STATE_BYTES_MAX) encodeState(record.state);
  return encodeInto(allocate(FLAGS_OFFSET + recordBytes(record)), record);
}

function encodeInto(bytes: Uint8Array, record: ReplicaRecord): Uint8Array {
  bytes[0] = FORMAT;
  writeRecord(record, bytes, FLAGS_OFFSET);
  writeUint32(bytes, CHECKSUM_OFFSET, checksum(bytes));
  return bytes;
}

/** Throws {@link CodecError} for malformed input. The result holds no reference to `bytes`. */
export function decodeRecord(bytes: Uint8Array): ReplicaRecord {
  verify(bytes);
  return readRecord(bytes, FLAGS_OFFSET, bytes.length, decodeState);
}

/** Like {@link decodeRecord}, for the node's own store and write-ahead log, where a record may be a damaged one. */
export function decodeStoredRecord(bytes: Uint8Array): ReplicaRecord {
  verify(bytes);
  return readRecord(bytes, FLAGS_OFFSET, bytes.length, decodeStoredState);
}

/** Returns the checksum that an encoded record states, without verifying it. */
export function checksumInRecord(bytes: Uint8Array): number {
  return readUint32(bytes, CHECKSUM_OFFSET);
}

/** Like {@link decodeStoredRecord}, but the value is a view of `bytes` and the operation window is not validated. */
export function viewRecord(bytes: Uint8Array): ReplicaRecord {
  verify(bytes);
  return readRecord(bytes, FLAGS_OFFSET, bytes.length, trustedStateDecoder('lent'));
}

export const recordCodec: RecordCodec = {
  encode: (record) => encodeWith(scratchBytes, record),
  decode: decodeStoredRecord,
  sizeOf: recordBytes,
  write: writeRecord,
  read: (bytes, at, end, reading) => readRecord(bytes, at, end, trustedStateDecoder(reading)),
  readAccepted,
};

function recordBytes(record: ReplicaRecord): number {
  const { promised, accepted, state } = record;
  if ((state === null) !== isNoBallot(accepted))
    throw new CodecError('a record must have both a state and an accepted ballot, or neither');
  const promise = (flagsOf(record) & HAS_PROMISED_BALLOT) === 0 ? 0 : ballotBytes(promised);
  return FIXED_BYTES + promise + (state === null ? 0 : ballotBytes(accepted) + stateBytes(state));
}

function writeRecord(record: ReplicaRecord, bytes: Uint8Array, start: number): void {
  const flags = flagsOf(record);
  bytes[start] = flags;
  writeTime(bytes, start + 1, record.maxOpTime);
  let at = start + FIXED_BYTES;
  if ((flags & HAS_PROMISED_BALLOT) !== 0) at = writeBallot(bytes, at, record.promised);
  if (record.state !== null) writeState(record.state, bytes, writeBallot(bytes, at, record.accepted));
}

function readAccepted(bytes: Uint8Array, start: number): Ballot {
  return (bytes[start]! & HAS_ACCEPTED_BALLOT) === 0 ? NO_BALLOT : readBallot(bytes, offsetAfterPromise(bytes, start));
}

function offsetAfterPromise(bytes: Uint8Array, start: number): number {
  return (bytes[start]! & HAS_PROMISED_BALLOT) === 0
    ? start + FIXED_BYTES
    : offsetAfterBallot(bytes, start + FIXED_BYTES);
}

function offsetAfterBallot(bytes: Uint8Array, at: number): number {
  return at + NODE_NAME_OFFSET + bytes[at + NAME_LENGTH_OFFSET]!;
}

function readRecord(
  bytes: Uint8Array,
  start: number,
  end: number,
  stateIn: (bytes: Uint8Array) => State,
): ReplicaRecord {
  const flags = bytes[start]!;
  const maxOpTime = readTime(bytes, start + 1);
  const promise = (flags & HAS_PROMISED_BALLOT) === 0 ? NO_BALLOT : readBallot(bytes, start + FIXED_BYTES);
  const accepted = readAccepted(bytes, start);
  if (isNoBallot(accepted)) {
    if (offsetAfterPromise(bytes, start) !== end)
      throw new CodecError('the stored record has unexpected trailing bytes');
    return { promised: promise, accepted, state: null, maxOpTime };
  }
  const promised = (flags & PROMISED_IS_ACCEPTED) === 0 ? promise : accepted;
  const at = offsetAfterBallot(bytes, offsetAfterPromise(bytes, start));
  const state = stateIn(bytes.subarray(at, end));
  if (state.hasValue !== ((flags & HAS_VALUE) !== 0))
    throw new CodecError("the stored record's has-value flag contradicts its content");
  return { promised, accepted, state, maxOpTime };
}

function flagsOf({ promised, accepted, state }: ReplicaRecord): number {
  const hasValue = state?.hasValue === true ? HAS_VALUE : 0;
  if (isNoBallot(accepted)) return isNoBallot(promised) ? 0 : HAS_PROMISED_BALLOT;
  if (sameBallot(promised, accepted)) return hasValue | HAS_ACCEPTED_BALLOT | PROMISED_IS_ACCEPTED;
  return hasValue | HAS_ACCEPTED_BALLOT | (isNoBallot(promised) ? 0 : HAS_PROMISED_BALLOT);
}

/** Verifies the record's header and checksum. */
function verify(bytes: Uint8Array): void {
  if (bytes.length < HEAD_BYTES) throw new CodecError('the stored record is truncated');
  if (bytes[0] !== FORMAT) throw new CodecError(`the stored record has unknown format ${bytes[0]}`);
  if (readUint32(bytes, CHECKSUM_OFFSET) !== checksum(bytes)) throw new CodecError('the checksum of a record is wrong');
  const flags = bytes[FLAGS_OFFSET]!;
  if ((flags & ~KNOWN_FLAGS) !== 0) throw new CodecError(`the stored record has unknown flags ${flags}`);
}

function checksum(bytes: Uint8Array): number {
  return crc32(bytes.subarray(FLAGS_OFFSET));
}

function ballotBytes(ballot: Ballot): number {
  return NODE_NAME_OFFSET + packName(ballot.node).length;
}

function writeBallot(bytes: Uint8Array, at: number, ballot: Ballot): number {
  if (!Number.isInteger(ballot.sub) || ballot.sub < 0 || ballot.sub > BALLOT_SUB_MAX) {
    throw new CodecError(`invalid ballot sub-counter: ${ballot.sub}`);
  }
  writeTime(bytes, at, ballot.time);
  writeUint32(bytes, at + SUB_COUNTER_OFFSET, ballot.sub);
  writeIncarnation(bytes, at + INCARNATION_OFFSET, ballot.incarnation);
  return writeName(bytes, at + NAME_LENGTH_OFFSET, ballot.node);
}

function readBallot(bytes: Uint8Array, at: number): Ballot {
  if (at + NODE_NAME_OFFSET > bytes.length) throw new CodecError('the stored record is truncated');
  const length = bytes[at + NAME_LENGTH_OFFSET]!;
  if (at + NODE_NAME_OFFSET + length > bytes.length) throw new CodecError('the stored record is truncated');
  const time = readTime(bytes, at);
  if (time === 0) throw new CodecError('a record contains a ballot with time 0');
  return {
    time,
    node: unpackName(bytes, at + NODE_NAME_OFFSET, length),
    incarnation: readIncarnation(bytes, at + INCARNATION_OFFSET),
    sub: readUint32(bytes, at + SUB_COUNTER_OFFSET),
  };
}
