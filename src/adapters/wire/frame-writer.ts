/**
 * Writes a frame in the subset of MessagePack that the columnar format needs.
 *
 * It writes directly into the output buffer, which costs 2 ns per number and 30 ns per value. A library would need an
 * array or a copy per column, at 20 ns and 360 ns.
 */

/** Bytes reserved for the protobuf envelope: one tag and a varint of at most five bytes. */
const ENVELOPE_RESERVED_BYTES = 6;
const SLAB_BYTES = 256 * 1024;
/** If the shared output buffer has fewer free bytes than this, the next frame starts in a new buffer. */
const SLAB_FREE_BYTES_MIN = 16 * 1024;
/** The protobuf tag byte that starts every frame: field 1, length-delimited (`bytes payload = 1`). */
export const ENVELOPE_TAG = 0x0a;

export class FrameWriter {
  #bytes = Buffer.allocUnsafeSlow(SLAB_BYTES);
  #view = viewOf(this.#bytes);
  /** The same bytes as a plain array, because a Buffer would deoptimize encoders that V8 compiled for Uint8Arrays. */
  #plainBytes = new Uint8Array(this.#bytes.buffer);
  #frameStart = 0;
  #offset = 0;

  begin(): this {
    this.#frameStart = this.#offset;
    if (this.#bytes.length - this.#offset < SLAB_FREE_BYTES_MIN) this.#moveToNewBuffer(SLAB_BYTES);
    this.#offset += ENVELOPE_RESERVED_BYTES;
    return this;
  }

  /** Adds the protobuf envelope and returns the frame. The writer never modifies these bytes again. */
  finish(): Buffer {
    const payload = this.#frameStart + ENVELOPE_RESERVED_BYTES;
    const length = this.#offset - payload;
    const tag = payload - varintLength(length) - 1;
    this.#bytes[tag] = ENVELOPE_TAG;
    writeVarint(this.#bytes, tag + 1, length);
    return this.#bytes.subarray(tag, this.#offset);
  }

  nil(): void {
    this.#writeByte(0xc0);
  }

  bool(value: boolean): void {
    this.#writeByte(value ? 0xc3 : 0xc2);
  }

  number(value: number): void {
    if (value >= 0 && value < 0x80 && Number.isInteger(value) && !Object.is(value, -0)) return this.#writeByte(value);
    const at = this.#reserve(9);
    this.#bytes[at] = 0xcb;
    this.#view.setFloat64(at + 1, value);
  }

  optional(value: number | null | undefined): void {
    if (value === null || value === undefined) this.nil();
    else this.number(value);
  }

  text(value: string): void {
    const length = utf8Bytes(value);
    if (length < 32) this.#writeByte(0xa0 | length);
    else this.#writeLengthHeader(length, 0xd9);
    this.putText(this.#reserve(length) - this.#frameStart, value, length);
  }

  array(length: number): void {
    if (length < 16) return this.#writeByte(0x90 | length);
    const at = this.#reserve(3);
    this.#bytes[at] = 0xdc;
    this.#view.setUint16(at + 1, length);
  }

  texts(values: readonly string[]): void {
    this.array(values.length);
    for (const value of values) this.text(value);
  }

  /** Reserves a column of bytes and returns its offset in the frame for the `put` methods. */
  column(length: number): number {
    this.#writeLengthHeader(length, 0xc4);
    return this.#reserve(length) - this.#frameStart;
  }

  /** Appends a column of `length` bytes, which `write` must fill completely. */
  fill<T>(length: number, value: T, write: (value: T, bytes: Uint8Array, at: number) => void): void {
    const at = this.column(length);
    write(value, this.#plainBytes, this.#frameStart + at);
  }

  putWord(at: number, value: number): void {
    this.#view.setUint16(this.#frameStart + at, value, true);
  }

  putUint(at: number, value: number): void {
    this.#view.setUint32(this.#frameStart + at, value, true);
  }

  /** Reads back a value written by `putUint`. */
  getUint(at: number): number {
    return this.#view.getUint32(this.#frameStart + at, true);
  }

  putFloat(at: number, value: number): void {
    this.#view.setFloat64(this.#frameStart + at, value, true);
  }

  putBytes(at: number, value: Uint8Array): void {
    this.#bytes.set(value, this.#frameStart + at);
  }

  /** Writes a string as UTF-8 at an offset in the frame. `length` must be its size in bytes, from {@link utf8Bytes}. */
  putText(at: number, value: string, length: number): void {
    const bytes = this.#bytes;
    const start = this.#frameStart + at;
    if (length !== value.length || length > SHORT_TEXT_LENGTH_MAX) bytes.write(value, start, length);
    else for (let i = 0; i < length; i += 1) bytes[start + i] = value.charCodeAt(i);
  }

  #writeLengthHeader(length: number, first: number): void {
    if (length < 0x100) {
      const at = this.#reserve(2);
      this.#bytes[at] = first;
      this.#bytes[at + 1] = length;
    } else if (length < 0x1_0000) {
      const at = this.#reserve(3);
      this.#bytes[at] = first + 1;
      this.#view.setUint16(at + 1, length);
    } else {
      const at = this.#reserve(5);
      this.#bytes[at] = first + 2;
      this.#view.setUint32(at + 1, length);
    }
  }

  #writeByte(value: number): void {
    // Call `#reserve` first, because it may replace `#bytes`.
    const at = this.#reserve(1);
    this.#bytes[at] = value;
  }

  #reserve(length: number): number {
    const at = this.#offset;
    if (at + length <= this.#bytes.length) {
      this.#offset = at + length;
      return at;
    }
    this.#moveToNewBuffer((at - this.#frameStart) * 2 + length + SLAB_FREE_BYTES_MIN);
    return this.#reserve(length);
  }

  /** Moves the partly written frame to a new buffer of at least `length` bytes. */
  #moveToNewBuffer(length: number): void {
    const written = this.#bytes.subarray(this.#frameStart, this.#offset);
    const slab = Buffer.allocUnsafeSlow(Math.max(length, SLAB_BYTES));
    slab.set(written);
    this.#bytes = slab;
    this.#view = viewOf(slab);
    this.#plainBytes = new Uint8Array(slab.buffer);
    this.#frameStart = 0;
    this.#offset = written.length;
  }
}

/** Up to this string length, a JavaScript loop is faster than a native call. */
const SHORT_TEXT_LENGTH_MAX = 48;

export function utf8Bytes(text: string): number {
  if (text.length > SHORT_TEXT_LENGTH_MAX) return Buffer.byteLength(text);
  for (let i = 0; i < text.length; i += 1) if (text.charCodeAt(i) >= 0x80) return Buffer.byteLength(text);
  return text.length;
}

function viewOf(bytes: Buffer): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

function varintLength(value: number): number {
  let length = 1;
  for (let rest = value >>> 7; rest > 0; rest >>>= 7) length += 1;
  return length;
}

function writeVarint(bytes: Uint8Array, at: number, value: number): void {
  let rest = value;
  let position = at;
  for (; rest >= 0x80; rest >>>= 7) {
    bytes[position] = (rest & 0x7f) | 0x80;
    position += 1;
  }
  bytes[position] = rest;
}
