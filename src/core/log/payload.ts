/** Encodes the payload of a write-ahead log entry as a sequence of 32-bit counts and length-prefixed blobs. */
import { readUint32, writeUint32 } from '../register/packed-numbers.js';
import { ENTRY_HEAD_BYTES } from './entry.js';

const COUNT_BYTES = 4;
/** The length value that encodes a null blob. */
const NO_BLOB = 0xffff_ffff;
/** The buffer shrinks back to this size after a large entry. */
const RETAINED_BUFFER_BYTES = 1024 * 1024;
const INITIAL_BYTES = 4_096;
const BYTES_PER_UNIT_MAX = 3;
/** Up to this length, a loop copies ASCII text faster than a native call. */
const SHORT_TEXT_LENGTH_MAX = 64;
/** A key may start with a byte order mark, which the default decoder would drop. */
const UTF8 = new TextDecoder('utf-8', { ignoreBOM: true });

/** Builds payloads in a reused buffer. Each result is valid only until the next `begin`. */
export class PayloadWriter {
  readonly #encoder = new TextEncoder();
  #bytes: Uint8Array;
  #offset = ENTRY_HEAD_BYTES;

  /** @param expectedBytes - the approximate size of the first payload, which needs no `begin` */
  constructor(expectedBytes = 0) {
    this.#bytes = new Uint8Array(INITIAL_BYTES + expectedBytes);
  }

  begin(): void {
    if (this.#bytes.length > RETAINED_BUFFER_BYTES) this.#bytes = new Uint8Array(RETAINED_BUFFER_BYTES);
    this.#offset = ENTRY_HEAD_BYTES;
  }

  count(value: number): void {
    this.#ensureCapacity(COUNT_BYTES);
    writeUint32(this.#bytes, this.#offset, value);
    this.#offset += COUNT_BYTES;
  }

  blob(bytes: Uint8Array | null): void {
    this.count(bytes === null ? NO_BLOB : bytes.length);
    if (bytes === null) return;
    this.#ensureCapacity(bytes.length);
    this.#bytes.set(bytes, this.#offset);
    this.#offset += bytes.length;
  }

  text(value: string): void {
    this.#ensureCapacity(COUNT_BYTES + value.length * BYTES_PER_UNIT_MAX);
    const written = this.#encode(value, this.#offset + COUNT_BYTES);
    writeUint32(this.#bytes, this.#offset, written);
    this.#offset += COUNT_BYTES + written;
  }

  /** Returns the payload, preceded by space for the entry header. */
  end(): Uint8Array {
    return this.#bytes.subarray(0, this.#offset);
  }

  /** Writes the text as UTF-8 and returns its size in bytes. */
  #encode(value: string, at: number): number {
    const bytes = this.#bytes;
    if (value.length <= SHORT_TEXT_LENGTH_MAX) {
      let bits = 0;
      for (let i = 0; i < value.length; i += 1) bits |= bytes[at + i] = value.charCodeAt(i);
      if (bits < 0x80) return value.length;
    }
    return this.#encoder.encodeInto(value, bytes.subarray(at)).written;
  }

  #ensureCapacity(bytes: number): void {
    if (this.#offset + bytes <= this.#bytes.length) return;
    const larger = new Uint8Array(Math.max(this.#offset + bytes, this.#bytes.length * 2));
    larger.set(this.#bytes.subarray(0, this.#offset));
    this.#bytes = larger;
  }
}

/** Decodes the output of {@link PayloadWriter}. The caller must have verified the checksum. */
export class PayloadReader {
  #offset = 0;

  constructor(private readonly bytes: Uint8Array) {}

  get hasMore(): boolean {
    return this.#offset < this.bytes.length;
  }

  count(): number {
    this.#offset += COUNT_BYTES;
    return readUint32(this.bytes, this.#offset - COUNT_BYTES);
  }

  /** Returns the next blob without copying it. */
  blob(): Uint8Array | null {
    const length = this.count();
    if (length === NO_BLOB) return null;
    this.#offset += length;
    return this.bytes.subarray(this.#offset - length, this.#offset);
  }

  text(): string {
    return UTF8.decode(this.blob()!);
  }
}
