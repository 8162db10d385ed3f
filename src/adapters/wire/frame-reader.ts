/**
 * Parses untrusted frames in the format of {@link FrameWriter}. Every length is bounds-checked before allocation. The
 * format has no maps, extensions or recursion, and any unexpected token throws a CodecError.
 */
import { CodecError } from './codec-error.js';
import { ENVELOPE_TAG } from './frame-writer.js';
import { readInternedName } from './packed-fields.js';

/** Strings up to this length are interned, because they are usually node and process names that repeat. */
const INTERNED_TEXT_BYTES_MAX = 31;

/** Parses a serialized `message Frame { bytes payload = 1; }` with `read`, rejecting trailing bytes. */
export function readFrame<T>(message: Buffer, read: (reader: FrameReader) => T): T {
  const reader = new FrameReader(message);
  const frame = read(reader);
  reader.end();
  return frame;
}

export class FrameReader {
  readonly #bytes: Buffer;
  readonly #view: DataView;
  #offset: number;

  /** @param message - a serialized `message Frame { bytes payload = 1; }` */
  constructor(message: Buffer) {
    this.#bytes = message;
    this.#view = new DataView(message.buffer, message.byteOffset, message.byteLength);
    this.#offset = 0;
    this.#openEnvelope();
  }

  get isAtEnd(): boolean {
    return this.#offset === this.#bytes.length;
  }

  /** Throws if unread bytes remain. */
  end(): void {
    if (!this.isAtEnd)
      throw new CodecError(`found ${this.#bytes.length - this.#offset} unexpected bytes after the end of the frame`);
  }

  bool(): boolean {
    const token = this.#readByte();
    if (token !== 0xc2 && token !== 0xc3) throw this.#unexpectedTokenError('a boolean', token);
    return token === 0xc3;
  }

  /** Reads a finite number. */
  number(): number {
    const token = this.#readByte();
    if (token < 0x80) return token;
    if (token !== 0xcb) throw this.#unexpectedTokenError('a number', token);
    const value = this.#view.getFloat64(this.#advance(8));
    if (!Number.isFinite(value)) throw new CodecError('the frame contains a number that is not finite');
    return value;
  }

  /** Reads an integer from 0 to `max`. */
  uint(max: number): number {
    const value = this.number();
    if (!Number.isInteger(value) || value < 0 || value > max)
      throw new CodecError(`${value} is not an integer from 0 to ${max}`);
    return value;
  }

  optionalUint(max: number): number | undefined {
    return this.nil() ? undefined : this.uint(max);
  }

  /** Whether the next token is nil; it is consumed if so. */
  nil(): boolean {
    if (this.#offset >= this.#bytes.length || this.#bytes[this.#offset] !== 0xc0) return false;
    this.#offset += 1;
    return true;
  }

  /** Whether the next token is an empty text; it is consumed if so. */
  emptyText(): boolean {
    if (this.#offset >= this.#bytes.length || this.#bytes[this.#offset] !== 0xa0) return false;
    this.#offset += 1;
    return true;
  }

  /** Returns whether the next MessagePack token starts a byte array, which is how a frame stores a column. */
  atColumn(): boolean {
    const token = this.#bytes[this.#offset];
    return token === 0xc4 || token === 0xc5 || token === 0xc6;
  }

  /** Reads a UTF-8 string of at most `max` bytes. */
  text(max: number): string {
    const token = this.#readByte();
    const length = (token & 0xe0) === 0xa0 ? token & 0x1f : this.#readLength(token, 0xd9, 'a string');
    if (length > max)
      throw new CodecError(`the frame contains a string of ${length} bytes, but at most ${max} are allowed`);
    const at = this.#advance(length);
    return length <= INTERNED_TEXT_BYTES_MAX
      ? readInternedName(this.#bytes, at, length)
      : this.getUtf8(at, at + length);
  }

  /** Reads an array header and returns its length, which must not exceed `max`. */
  array(max: number): number {
    const token = this.#readByte();
    let length = token & 0x0f;
    if (token === 0xdc) length = this.#view.getUint16(this.#advance(2));
    else if ((token & 0xf0) !== 0x90) throw this.#unexpectedTokenError('an array', token);
    if (length > max)
      throw new CodecError(`the frame contains an array of ${length} items, but at most ${max} are allowed`);
    return length;
  }

  /** Reads the header of an array that must have exactly `length` items. */
  tuple(length: number): void {
    const found = this.array(length);
    if (found !== length)
      throw new CodecError(`the frame contains an array of ${found} items, but ${length} are expected`);
  }

  texts(countMax: number, bytesMax: number): string[] {
    const count = this.array(countMax);
    const texts: string[] = [];
    for (let i = 0; i < count; i += 1) texts.push(this.text(bytesMax));
    return texts;
  }

  /** Consumes a column of exactly `length` bytes and returns its offset for the `get` methods. */
  column(length: number): number {
    const found = this.#columnLength();
    if (found !== length)
      throw new CodecError(`the frame contains a column of ${found} bytes, but ${length} are expected`);
    return this.#advance(length);
  }

  /** Consumes a column of any length and returns its offset and length. */
  openColumn(): { readonly at: number; readonly length: number } {
    const length = this.#columnLength();
    return { at: this.#advance(length), length };
  }

  getWord(at: number): number {
    return this.#view.getUint16(at, true);
  }

  getUint(at: number): number {
    return this.#view.getUint32(at, true);
  }

  getFloat(at: number): number {
    return this.#view.getFloat64(at, true);
  }

  /** Returns a view into the frame's buffer. Copy the bytes before retaining them. */
  getBytes(at: number, length: number): Uint8Array {
    return new Uint8Array(this.#bytes.buffer, this.#bytes.byteOffset + at, length);
  }

  isAscii(at: number, end: number): boolean {
    let bits = 0;
    for (let i = at; i < end; i += 1) bits |= this.#bytes[i]!;
    return bits < 0x80;
  }

  getLatin1(at: number, end: number): string {
    return this.#bytes.toString('latin1', at, end);
  }

  getUtf8(at: number, end: number): string {
    return this.#bytes.toString('utf8', at, end);
  }

  #columnLength(): number {
    return this.#readLength(this.#readByte(), 0xc4, 'a byte array');
  }

  #readLength(token: number, first: number, expected: string): number {
    if (token === first) return this.#bytes[this.#advance(1)]!;
    if (token === first + 1) return this.#view.getUint16(this.#advance(2));
    if (token === first + 2) return this.#view.getUint32(this.#advance(4));
    throw this.#unexpectedTokenError(expected, token);
  }

  #readByte(): number {
    return this.#bytes[this.#advance(1)]!;
  }

  #advance(length: number): number {
    const at = this.#offset;
    if (length > this.#bytes.length - at) throw new CodecError('the frame is truncated');
    this.#offset = at + length;
    return at;
  }

  #unexpectedTokenError(expected: string, token: number): CodecError {
    return new CodecError(
      `byte ${this.#offset - 1} of the frame is 0x${token.toString(16)}, but ${expected} is expected`,
    );
  }

  #openEnvelope(): void {
    if (this.#readByte() !== ENVELOPE_TAG) throw new CodecError('the input is not a Frame message with a payload');
    let length = 0;
    for (let weight = 1; ; weight *= 0x80) {
      const byte = this.#readByte();
      length += (byte & 0x7f) * weight;
      if (byte < 0x80) break;
      if (weight > 2 ** 28) throw new CodecError('the payload length varint is too long');
    }
    if (length !== this.#bytes.length - this.#offset)
      throw new CodecError('the declared payload length does not match the payload');
  }
}
