/**
 * Reads the stored value format (docs/sdk/values.md) with time and memory proportional to the input. msgpackr has no such
 * bound: it compiles code for records, parses regular expressions, captures stacks and converts any value to a string.
 */
import { Unpackr } from 'msgpackr';
import { DecodeBudget } from '../../core/values/decode-budget.js';
import { NESTING_MAX } from '../../core/defaults.js';
import { CodecError } from './codec-error.js';

const UNDEFINED = 0x00;
const BIGINT = 0x42;
const STRING_BUNDLE = 0x62;
const ERROR = 0x65;
const RECORD = 0x72;
const SET = 0x73;
const TYPED_ARRAY = 0x74;
const REGEXP = 0x78;
const TIMESTAMP = 0xff;

/** A Set or an Error takes two levels of the encoding for one level of the value. */
const DEPTH_MAX = 2 * NESTING_MAX + 8;
const ERROR_CLASSES = new Map<unknown, ErrorConstructor>(
  Object.entries({ Error, EvalError, RangeError, ReferenceError, SyntaxError, TypeError, URIError }),
);

/** Decodes the extensions that contain no other value. */
const leaves = new Unpackr({ structuredClone: false });

/** The unread rest of a string bundle's two strings, and the offset of the byte after them. */
interface Bundle {
  readonly texts: [string, string];
  readonly end: number;
}

export class BoundedValueReader {
  readonly #bytes: Buffer;
  readonly #budget: DecodeBudget;
  /** Patterns are limited per value, because only re-encoding that value compiles them. */
  readonly #patterns = new DecodeBudget(process);
  /** Definitions by record id. A second id byte, if any, is in bits 8 to 15. */
  readonly #records = new Map<number, { readonly names: readonly string[]; readonly idBytes: number }>();
  #bundle: Bundle | undefined;
  #at = 0;

  constructor({ buffer, byteOffset, length }: Uint8Array, budget = new DecodeBudget(process)) {
    this.#budget = budget;
    this.#bytes = Buffer.from(buffer, byteOffset, length);
  }

  /** Reads `count` consecutive values, which must fill the input. */
  readAll(count: number): unknown[] {
    const values = this.#array(count, 0);
    if ((this.#bundle?.end ?? this.#at) < this.#bytes.length) throw new CodecError('extra bytes follow the value');
    return values;
  }

  #value(depth: number): unknown {
    if (depth > DEPTH_MAX) throw new CodecError(`it is nested more than ${NESTING_MAX} deep`);
    const token = this.#uint(1);
    if (token < 0x40) return token;
    if (token < 0x80) return this.#records.has(token) ? this.#record(token, depth) : token;
    if (token < 0x90) return this.#map(token - 0x80, depth);
    if (token < 0xa0) return this.#array(token - 0x90, depth);
    if (token < 0xc0) return this.#text(token - 0xa0);
    return token >= 0xe0 ? token - 0x100 : this.#typedValue(token, depth);
  }

  /** Reads a value whose first byte, 0xc0 to 0xdf, holds only its type. */
  #typedValue(token: number, depth: number): unknown {
    if (token >= 0xde) return this.#map(this.#uint(2 << (token - 0xde)), depth);
    if (token >= 0xdc) return this.#array(this.#uint(2 << (token - 0xdc)), depth);
    if (token >= 0xd9) return this.#text(this.#uint(1 << (token - 0xd9)));
    if (token >= 0xd4) return this.#extension(this.#at - 1, 1 << (token - 0xd4), depth);
    if (token >= 0xca) return this.#number(token);
    if (token >= 0xc7) return this.#extension(this.#at - 1, this.#uint(1 << (token - 0xc7)), depth);
    if (token >= 0xc4) return this.#binary(this.#uint(1 << (token - 0xc4)));
    if (token === 0xc1) return this.#bundledText(depth);
    return token === 0xc0 ? null : token === 0xc3;
  }

  /** Advances by `length` bytes and returns their offset. */
  #skip(length: number): number {
    if (length > this.#bytes.length - this.#at) throw new CodecError('the value is truncated');
    return (this.#at += length) - length;
  }

  #uint(length: number): number {
    return this.#bytes.readUIntBE(this.#skip(length), length);
  }

  #number(token: number): number | bigint {
    if (token === 0xca) return this.#bytes.readFloatBE(this.#skip(4));
    if (token === 0xcb) return this.#bytes.readDoubleBE(this.#skip(8));
    if (token === 0xcf) return this.#bytes.readBigUInt64BE(this.#skip(8));
    if (token === 0xd3) return this.#bytes.readBigInt64BE(this.#skip(8));
    const length = 1 << (token & 3);
    return token < 0xd0 ? this.#uint(length) : this.#bytes.readIntBE(this.#skip(length), length);
  }

  #text(length: number): string {
    return this.#bytes.toString('utf8', this.#skip(length), this.#at);
  }

  #binary(length: number): Buffer {
    this.#budget.allocate('builtIn');
    return Buffer.from(this.#bytes.subarray(this.#skip(length), this.#at));
  }

  #array(length: number, depth: number): unknown[] {
    this.#budget.allocate('container');
    // A long array grows as its items arrive, so that a false length allocates nothing.
    const items = new Array<unknown>(Math.min(length, 16));
    for (let index = 0; index < length; index += 1) items[index] = this.#value(depth + 1);
    return items;
  }

  #map(size: number, depth: number): Map<unknown, unknown> {
    const entries: [unknown, unknown][] = [];
    while (entries.length < size) entries.push([this.#value(depth + 1), this.#value(depth + 1)]);
    return this.#budget.map(entries);
  }

  #extension(start: number, length: number, depth: number): unknown {
    const type = this.#uint(1);
    const payloadAt = this.#skip(length);
    switch (type) {
      case UNDEFINED:
        return undefined;
      case BIGINT:
      case TYPED_ARRAY:
      case TIMESTAMP:
        this.#budget.allocate('builtIn');
        return leaves.unpack(this.#bytes.subarray(start, this.#at));
      case RECORD:
        return this.#defineRecord(payloadAt, length, depth);
      case SET:
        return this.#budget.set(this.#parts(depth));
      case ERROR:
        this.#budget.allocate('error');
        return stacklessError(this.#parts(depth));
      case REGEXP:
        return this.#regexp(this.#parts(depth));
      case STRING_BUNDLE:
        this.#openBundle(payloadAt + this.#bytes.readUInt32BE(payloadAt));
        return this.#value(depth + 1);
      default:
        throw new CodecError(`extension type ${type} is not supported`);
    }
  }

  /** Reads the array that follows an extension. */
  #parts(depth: number): unknown[] {
    const parts = this.#value(depth + 1);
    if (!Array.isArray(parts)) throw new CodecError('an extension is not followed by an array');
    return parts;
  }

  #defineRecord(idAt: number, idBytes: number, depth: number): object {
    if (idBytes !== 1 && idBytes !== 2) throw new CodecError('a record id is malformed');
    const names = this.#parts(depth).map(fieldName);
    this.#records.set((this.#bytes.readUIntLE(idAt, idBytes) & 0xff3f) | 0x40, { names, idBytes });
    return this.#budget.object(names, () => this.#value(depth + 1));
  }

  #record(token: number, depth: number): object {
    const first = this.#records.get(token)!;
    const names = first.idBytes === 1 ? first.names : this.#records.get(token | (this.#uint(1) << 8))?.names;
    if (names === undefined) throw new CodecError('a record is not defined');
    return this.#budget.object(names, () => this.#value(depth + 1));
  }

  /** Returns a RegExp that only carries the source and flags. A server prints or re-encodes it, and never matches. */
  #regexp([source, flags = '']: readonly unknown[]): RegExp {
    if (typeof source !== 'string' || typeof flags !== 'string') throw new CodecError('a RegExp is malformed');
    this.#budget.allocate('builtIn');
    this.#patterns.chargePattern(source, flags);
    return Object.defineProperties(/(?:)/, { source: { value: source }, flags: { value: flags } });
  }

  /** Bundles must not overlap, so that no byte is decoded more than twice. */
  #openBundle(textsAt: number): void {
    if (textsAt < (this.#bundle?.end ?? 0)) throw new CodecError('string bundles overlap');
    const resumeAt = this.#at;
    this.#at = textsAt;
    const texts: [unknown, unknown] = [this.#value(DEPTH_MAX), this.#value(DEPTH_MAX)];
    if (texts.some((text) => typeof text !== 'string')) throw new CodecError('a string bundle is malformed');
    this.#bundle = { texts: texts as [string, string], end: this.#at };
    this.#at = resumeAt;
  }

  #bundledText(depth: number): string {
    const length = this.#value(depth + 1);
    if (this.#bundle === undefined || typeof length !== 'number') throw new CodecError('a bundled string is malformed');
    const index = length > 0 ? 1 : 0;
    const rest = this.#bundle.texts[index];
    this.#bundle.texts[index] = rest.slice(Math.abs(length));
    return rest.slice(0, Math.abs(length));
  }
}

/** Renames `__proto__` as msgpackr does. */
function fieldName(name: unknown): string {
  if (typeof name !== 'string' && typeof name !== 'number') throw new CodecError('a field name is not a string');
  return name === '__proto__' ? '__proto_' : String(name);
}

function stacklessError([name, message, cause]: readonly unknown[]): Error {
  const text = message === undefined ? undefined : messageText(message);
  const known = ERROR_CLASSES.get(name);
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 0;
  try {
    const error = new (known ?? Error)(text, { cause });
    return known === undefined ? Object.assign(error, { name }) : error;
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
}

/** Release 0.1.0 stored a message of any type. Refuses the types whose conversion to a string can be slow. */
function messageText(message: unknown): string {
  const isSlow = (part: unknown): boolean =>
    Array.isArray(part) || part instanceof Error || (typeof part === 'bigint' && BigInt.asIntN(128, part) !== part);
  if ([message].flat().some(isSlow)) throw new CodecError('the message of an error is not a string');
  return String(message);
}
