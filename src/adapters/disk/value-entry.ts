/**
 * The encoding of a record in a value file. Numbers are sizes in bytes.
 *
 *   entry length 4 | compression 1 | key length 2 | key | encoded record
 */
import snappy from 'snappyjs';

const COMPRESSION_OFFSET = 4;
const KEY_LENGTH_OFFSET = 5;
export const ENTRY_HEAD_BYTES = 7;
const [PLAIN, SNAPPY] = [0, 1];
/** A record is stored compressed only if it shrinks to this share, as LevelDB requires of a block. */
const COMPRESSED_SHARE_MAX = 7 / 8;
/** Each incompressible record in a row doubles the number of records that skip compression, up to this limit. */
const COMPRESSION_SKIPS_MAX = 63;

export interface EntryLocation {
  readonly file: number;
  readonly offset: number;
  readonly length: number;
  /** The length of the encoded record, without compression. */
  readonly recordBytes: number;
}

/** Returns the offset of the record in an entry, of which `entry` needs to hold only the head. */
export function keyEndOf(entry: Buffer): number {
  return ENTRY_HEAD_BYTES + entry.readUInt16LE(KEY_LENGTH_OFFSET);
}

export function keyOfEntry(entry: Buffer): string {
  return entry.toString('utf8', ENTRY_HEAD_BYTES, keyEndOf(entry));
}

/** Returns the encoded record, which has its own checksum. Throws if any other byte of the entry is wrong. */
export function recordOfEntry(key: string, entry: Buffer | undefined, { recordBytes }: EntryLocation): Uint8Array {
  if (entry === undefined) throw new Error('its value file is missing, too short or unreadable');
  if (keyOfEntry(entry) !== key.toWellFormed()) throw new Error('its value file has another key at that position');
  // The collector copies the entry as it is, and later finds the next one by this length.
  if (entry.readUInt32LE(0) !== entry.length || entry[COMPRESSION_OFFSET]! > SNAPPY)
    throw new Error('the head of its entry is wrong');
  const start = keyEndOf(entry);
  const stored = new Uint8Array(entry.buffer, entry.byteOffset + start, entry.length - start);
  return entry[COMPRESSION_OFFSET] === SNAPPY ? snappy.uncompress(stored, recordBytes) : stored;
}

/** Returns the entry at `offset` in a file whose checksum has been verified. */
export function entryAt(content: Buffer, offset: number): Buffer {
  return content.subarray(offset, offset + content.readUInt32LE(offset));
}

/** Collects the entries of one append in a reused buffer. */
export class EntryBuffer {
  length = 0;
  #buffer = Buffer.alloc(0);
  #compressionSkipsLeft = 0;
  #lastSkipCount = 0;

  get bytes(): Buffer {
    return this.#buffer.subarray(0, this.length);
  }

  add(key: string, record: Uint8Array): void {
    const stored = this.#compressIfSmaller(record);
    const keyBytes = Buffer.byteLength(key);
    const length = ENTRY_HEAD_BYTES + keyBytes + stored.length;
    const at = this.#reserve(length);
    const buffer = this.#buffer;
    buffer.writeUInt32LE(length, at);
    buffer[at + COMPRESSION_OFFSET] = stored === record ? PLAIN : SNAPPY;
    buffer.writeUInt16LE(keyBytes, at + KEY_LENGTH_OFFSET);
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
  #compressIfSmaller(record: Uint8Array): Uint8Array {
    if (this.#compressionSkipsLeft-- > 0) return record;
    const compressed = snappy.compress(record);
    const isSmaller = compressed.length <= record.length * COMPRESSED_SHARE_MAX;
    this.#compressionSkipsLeft = this.#lastSkipCount = isSmaller
      ? 0
      : Math.min(2 * this.#lastSkipCount + 1, COMPRESSION_SKIPS_MAX);
    return isSmaller ? compressed : record;
  }
}
