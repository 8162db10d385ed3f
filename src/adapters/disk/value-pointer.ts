/**
 * The pointer that LevelDB holds in place of a record in a value file. Numbers are sizes in bytes.
 *
 *   pointer:  marker 1 | location | checksum 4 | the record's checksum 4 | header
 *   location: file 4 | offset 4 | entry length 4 | uncompressed record length 4
 *
 * The header is the record without its content, so a node keeps its ballots if the entry is damaged. The checksum covers
 * the key and all other bytes of the pointer.
 */
import { crc32 } from 'node:zlib';
import { headerOf } from '../../core/register/damaged-record.js';
import { readUint32, writeUint32 } from '../../core/register/packed-numbers.js';
import { HeaderState } from '../../core/register/header-only-state.js';
import type { RecordHeader, ReplicaRecord } from '../../core/register/register.js';
import { checksumInRecord, recordCodec } from './record-codec.js';
import { damagedRecord } from './store-failures.js';
import { recordOfEntry, type EntryLocation } from './value-entry.js';

/** The markers differ from the format byte with which an encoded record starts. */
const MARKER_MIN = 0xf0;
const WITH_HEADER = 0xf1;
/** The header has changed since the entry was written, because the node made a promise while the entry was damaged. */
const WITH_NEWER_HEADER = 0xf2;
const CHECKSUM_OFFSET = 17;
const RECORD_CHECKSUM_OFFSET = 21;
const HEADER_OFFSET = 25;

export interface ValuePointer extends EntryLocation {
  readonly bytes: Uint8Array;
}

type Decode = (bytes: Uint8Array) => ReplicaRecord;

/** Returns undefined if LevelDB holds the record itself, or nothing. Throws a CodecError if the pointer is damaged. */
export function decodePointer(key: string, stored: Uint8Array | undefined): ValuePointer | undefined {
  if (stored === undefined || stored[0]! < MARKER_MIN) return undefined;
  const bytes = new Uint8Array(stored.buffer, stored.byteOffset, stored.length);
  if (bytes.length <= HEADER_OFFSET || readUint32(bytes, CHECKSUM_OFFSET) !== checksumOf(key, bytes))
    throw damagedRecord(key, 'the checksum of its pointer is wrong');
  const { file, offset, length, recordBytes } = locationIn(bytes);
  return { file, offset, length, recordBytes, bytes };
}

export function locationIn(pointer: Uint8Array): EntryLocation {
  return {
    file: readUint32(pointer, 1),
    offset: readUint32(pointer, 5),
    length: readUint32(pointer, 9),
    recordBytes: readUint32(pointer, 13),
  };
}

/** Returns the pointer's header as a damaged record. */
export function headerAsDamagedRecord({ bytes }: ValuePointer): ReplicaRecord {
  return recordCodec.read(bytes, HEADER_OFFSET, bytes.length, 'lent');
}

/** Returns what the pointer says about a record whose entry is not read. */
export function recordHeaderIn(pointer: ValuePointer): RecordHeader {
  const { promised, accepted, state, maxOpTime } = headerAsDamagedRecord(pointer);
  // A newer header may be longer than the one in the entry.
  const contentBytes = pointer.recordBytes - (hasNewerHeader(pointer) ? 0 : pointer.bytes.length - HEADER_OFFSET);
  return { promised, accepted, state: state && new HeaderState(state, contentBytes), maxOpTime };
}

/**
 * Returns the record in the entry that a pointer names. If the entry is damaged or missing, returns the header as a
 * damaged record.
 */
export function recordAt(key: string, pointer: ValuePointer, entry: Buffer | undefined, decode: Decode): ReplicaRecord {
  let record: ReplicaRecord;
  try {
    const encoded = recordOfEntry(key, entry, pointer);
    if (checksumInRecord(encoded) !== readUint32(pointer.bytes, RECORD_CHECKSUM_OFFSET))
      throw new Error('its value file has another record at that position');
    record = decode(encoded);
  } catch {
    return headerAsDamagedRecord(pointer);
  }
  return hasNewerHeader(pointer) ? { ...headerAsDamagedRecord(pointer), state: record.state } : record;
}

/** Whether the entry lacks a promise that the header has. */
function hasNewerHeader({ bytes }: ValuePointer): boolean {
  return bytes[0] === WITH_NEWER_HEADER;
}

// The results of the encoders below are valid until the next call of any of them.

/** @param encoded - The record as it is stored at `location`. */
export function encodePointer(
  key: string,
  location: EntryLocation,
  record: ReplicaRecord,
  encoded: Uint8Array,
): Uint8Array {
  return encodeWithHeader(key, WITH_HEADER, location, headerOf(record), checksumInRecord(encoded));
}

/** Replaces the header and keeps the entry, which may become readable again. The accepted ballot must be the same. */
export function pointerWithNewerHeader(key: string, pointer: ValuePointer, header: ReplicaRecord): Uint8Array {
  return encodeWithHeader(key, WITH_NEWER_HEADER, pointer, header, readUint32(pointer.bytes, RECORD_CHECKSUM_OFFSET));
}

/** Returns the pointer to a copy of the entry. */
export function movedPointer(key: string, pointer: ValuePointer, location: EntryLocation): Uint8Array {
  const bytes = encodePointerPrefix(pointer.bytes[0]!, location, pointer.bytes.length);
  bytes.set(pointer.bytes.subarray(RECORD_CHECKSUM_OFFSET), RECORD_CHECKSUM_OFFSET);
  writeUint32(bytes, CHECKSUM_OFFSET, checksumOf(key, bytes));
  return bytes;
}

function encodeWithHeader(
  key: string,
  marker: number,
  location: EntryLocation,
  header: ReplicaRecord,
  recordChecksum: number,
): Uint8Array {
  const bytes = encodePointerPrefix(marker, location, HEADER_OFFSET + recordCodec.sizeOf(header));
  writeUint32(bytes, RECORD_CHECKSUM_OFFSET, recordChecksum);
  recordCodec.write(header, bytes, HEADER_OFFSET);
  writeUint32(bytes, CHECKSUM_OFFSET, checksumOf(key, bytes));
  return bytes;
}

let scratch = new Uint8Array(0);

function encodePointerPrefix(
  marker: number,
  { file, offset, length, recordBytes }: EntryLocation,
  size: number,
): Uint8Array {
  if (size > scratch.length) scratch = new Uint8Array(new ArrayBuffer(2 * size));
  const bytes = scratch.subarray(0, size);
  bytes[0] = marker;
  writeUint32(bytes, 1, file);
  writeUint32(bytes, 5, offset);
  writeUint32(bytes, 9, length);
  writeUint32(bytes, 13, recordBytes);
  return bytes;
}

function checksumOf(key: string, pointer: Uint8Array): number {
  const ofLocation = crc32(pointer.subarray(0, CHECKSUM_OFFSET), crc32(key));
  return crc32(pointer.subarray(RECORD_CHECKSUM_OFFSET), ofLocation);
}
