/**
 * The encodings of a record in a value file, and of the pointer that LevelDB holds in its place. Numbers are sizes in
 * bytes.
 *
 *   entry:   entry length 4 | compression 1 | key length 2 | key | encoded record
 *   pointer: marker 1 | file 4 | offset 4 | entry length 4 | uncompressed record length 4
 */
import snappy from 'snappyjs';
import { readUint32, writeUint32 } from '../../core/register/packed-numbers.js';

/** Differs from the format byte with which an encoded record starts. */
const POINTER_MARKER = 0xf0;
const POINTER_BYTES = 17;
const COMPRESSION_AT = 4;
const KEY_LENGTH_AT = 5;
export const ENTRY_HEAD_BYTES = 7;
const [PLAIN, SNAPPY] = [0, 1];
/** A record is stored compressed only if it shrinks to this share, as LevelDB requires of a block. */
const COMPRESSED_SHARE_MAX = 7 / 8;
/** Each incompressible record in a row doubles the number of records that skip compression, up to this limit. */
const SKIPPED_MAX = 63;

export interface ValuePointer {
  readonly file: number;
  readonly offset: number;
  readonly length: number;
  readonly recordBytes: number;
}

/** Returns undefined if LevelDB holds the record itself, or nothing. */
export function pointerIn(stored: Uint8Array | undefined): ValuePointer | undefined {
  if (stored?.length !== POINTER_BYTES || stored[0] !== POINTER_MARKER) return undefined;
  const bytes = new Uint8Array(stored);
  return {
    file: readUint32(bytes, 1),
    offset: readUint32(bytes, 5),
    length: readUint32(bytes, 9),
    recordBytes: readUint32(bytes, 13),
  };
}

const pointerScratch = new Uint8Array(new ArrayBuffer(POINTER_BYTES)).fill(POINTER_MARKER);

/** The result is valid until the next call. */
export function encodePointer({ file, offset, length, recordBytes }: ValuePointer): Uint8Array {
  writeUint32(pointerScratch, 1, file);
  writeUint32(pointerScratch, 5, offset);
  writeUint32(pointerScratch, 9, length);
  writeUint32(pointerScratch, 13, recordBytes);
  return pointerScratch;
}

/** Returns the offset of the record in an entry, of which `entry` needs to hold only the head. */
export function keyEndOf(entry: Buffer): number {
  return ENTRY_HEAD_BYTES + entry.readUInt16LE(KEY_LENGTH_AT);
}

export function keyOfEntry(entry: Buffer): string {
  return entry.toString('utf8', ENTRY_HEAD_BYTES, keyEndOf(entry));
}

/** Returns the encoded record, which has its own checksum. Throws if the entry cannot be decompressed. */
export function recordOfEntry(entry: Buffer, { recordBytes }: ValuePointer): Uint8Array {
  const start = keyEndOf(entry);
  const stored = new Uint8Array(entry.buffer, entry.byteOffset + start, entry.length - start);
  return entry[COMPRESSION_AT] === SNAPPY ? snappy.uncompress(stored, recordBytes) : stored;
}

/** Returns the entry at `offset` in a file whose checksum has been verified. */
export function entryAt(content: Buffer, offset: number): Buffer {
  return content.subarray(offset, offset + content.readUInt32LE(offset));
}

/** Collects the entries of one append in a reused buffer. */
export class EntryBuffer {
  length = 0;
  #buffer = Buffer.alloc(0);
  #toSkip = 0;
  #lastSkipped = 0;

  get bytes(): Buffer {
    return this.#buffer.subarray(0, this.length);
  }

  add(key: string, record: Uint8Array): void {
    const stored = this.#compressed(record);
    const keyBytes = Buffer.byteLength(key);
    const length = ENTRY_HEAD_BYTES + keyBytes + stored.length;
    const at = this.#reserve(length);
    const buffer = this.#buffer;
    buffer.writeUInt32LE(length, at);
    buffer[at + COMPRESSION_AT] = stored === record ? PLAIN : SNAPPY;
    buffer.writeUInt16LE(keyBytes, at + KEY_LENGTH_AT);
    buffer.write(key, at + ENTRY_HEAD_BYTES);
    buffer.set(stored, at + ENTRY_HEAD_BYTES + keyBytes);
  }

  copy(entry: Buffer): void {
    const at = this.#reserve(entry.length);
    this.#buffer.set(entry, at);
  }

  #reserve(bytes: number): number {
    const at = this.length;
    if (at + bytes > this.#buffer.length) this.#buffer = Buffer.concat([this.bytes], 2 * (at + bytes));
    this.length += bytes;
    return at;
  }

  /** Returns `record` itself if it is not worth compressing. */
  #compressed(record: Uint8Array): Uint8Array {
    if (this.#toSkip-- > 0) return record;
    const compressed = snappy.compress(record);
    const isSmaller = compressed.length <= record.length * COMPRESSED_SHARE_MAX;
    this.#toSkip = this.#lastSkipped = isSmaller ? 0 : Math.min(2 * this.#lastSkipped + 1, SKIPPED_MAX);
    return isSmaller ? compressed : record;
  }
}
