/** Sequential encoding of the fields of slots, intents and transaction requests. Integers are big-endian. */
import { utf8Length } from '../limits/key-value-limits.js';
import { readIncarnation } from '../register/interned-incarnations.js';
import {
  INCARNATION_BYTES,
  putIncarnation,
  readUint16,
  readUint32,
  readUint64,
  writeUint16,
  writeUint32,
  writeUint64,
} from '../register/packed-numbers.js';
import type { Version } from '../register/version.js';
import type { AttemptId } from '../register/intent.js';

export const SIGNED_BYTES = 1 + 8;
export const ID_BYTES = 8 + INCARNATION_BYTES;
export const VERSION_BYTES = ID_BYTES + 4 + 2;
/** Shorter ASCII strings are converted faster by a loop than by a native call. */
const SHORT_TEXT_MAX = 12;

const encoder = new TextEncoder();
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

export function textBytes(text: string): number {
  return 2 + utf8Length(text);
}

/** Writes fields one after another into a buffer, which the caller must make large enough. */
export class ByteWriter {
  constructor(
    readonly bytes: Uint8Array,
    public at = 0,
  ) {}

  uint8(value: number): void {
    this.bytes[this.at++] = value;
  }

  uint16(value: number): void {
    writeUint16(this.bytes, this.#advance(2), value);
  }

  uint32(value: number): void {
    writeUint32(this.bytes, this.#advance(4), value);
  }

  uint64(value: number): void {
    writeUint64(this.bytes, this.#advance(8), value);
  }

  /** A sign byte and the magnitude. */
  signed(value: number): void {
    this.uint8(Number(value < 0));
    this.uint64(Math.abs(value));
  }

  id({ time, incarnation }: AttemptId): void {
    this.uint64(time);
    putIncarnation(this.bytes, this.#advance(INCARNATION_BYTES), incarnation);
  }

  version(version: Version): void {
    this.id(version);
    this.uint32(version.sub);
    this.uint16(version.index);
  }

  block(block: Uint8Array): void {
    this.uint32(block.length);
    this.bytes.set(block, this.#advance(block.length));
  }

  text(text: string): void {
    const length = utf8Length(text);
    this.uint16(length);
    const at = this.#advance(length);
    if (length === text.length) for (let i = 0; i < length; i += 1) this.bytes[at + i] = text.charCodeAt(i);
    else encoder.encodeInto(text, this.bytes.subarray(at, at + length));
  }

  #advance(count: number): number {
    this.at += count;
    return this.at - count;
  }
}

/** Throws on malformed input. */
export class ByteReader {
  constructor(
    private readonly bytes: Uint8Array,
    public at = 0,
  ) {}

  uint8(max: number): number {
    return checkAtMost(this.bytes[this.#advance(1)]!, max);
  }

  uint16(max = 0xffff): number {
    return checkAtMost(readUint16(this.bytes, this.#advance(2)), max);
  }

  uint32(): number {
    return readUint32(this.bytes, this.#advance(4));
  }

  uint64(): number {
    return checkAtMost(readUint64(this.bytes, this.#advance(8)), Number.MAX_SAFE_INTEGER);
  }

  signed(): number {
    return this.uint8(1) === 1 ? 0 - this.uint64() : this.uint64();
  }

  incarnation(): string {
    return readIncarnation(this.bytes, this.#advance(INCARNATION_BYTES));
  }

  id(): AttemptId {
    return { time: this.uint64(), incarnation: this.incarnation() };
  }

  version(): Version {
    return { time: this.uint64(), incarnation: this.incarnation(), sub: this.uint32(), index: this.uint16() };
  }

  /** Returns a view of the input. */
  block(): Uint8Array {
    return this.bytes.subarray(this.#advance(this.uint32()), this.at);
  }

  text(): string {
    const { bytes } = this;
    const from = this.#advance(this.uint16());
    let text = '';
    if (this.at - from <= SHORT_TEXT_MAX)
      for (let i = from; i < this.at && bytes[i]! < 0x80; i += 1) text += String.fromCharCode(bytes[i]!);
    return text.length === this.at - from ? text : decoder.decode(bytes.subarray(from, this.at));
  }

  list<T>(count: number, read: (reader: this) => T): T[] {
    const items: T[] = [];
    for (let i = 0; i < count; i += 1) items.push(read(this));
    return items;
  }

  end(): void {
    if (this.at !== this.bytes.length) throw new RangeError('the data has unexpected trailing bytes');
  }

  #advance(count: number): number {
    if (this.at + count > this.bytes.length) throw new RangeError('the data is truncated');
    this.at += count;
    return this.at - count;
  }
}

function checkAtMost(value: number, max: number): number {
  if (value > max) throw new RangeError(`a field is ${value}, above its limit of ${max}`);
  return value;
}
