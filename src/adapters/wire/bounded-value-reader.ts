/**
 * Reads the stored value format (docs/sdk/values.md) with time and memory proportional to the input. msgpackr has no
 * such bound: it compiles code for records, parses regular expressions, captures stacks and converts any value to a
 * string.
 */
import { Unpackr } from 'msgpackr';
import { DecodeBudget } from '../../core/values/decode-budget.js';
import { NESTING_MAX } from '../../core/defaults.js';
import { CodecError } from './codec-error.js';

const EXT_UNDEFINED = 0x00;
const EXT_BIGINT = 0x42;
const EXT_STRING_BUNDLE = 0x62;
const EXT_ERROR = 0x65;
const EXT_RECORD = 0x72;
const EXT_SET = 0x73;
const EXT_TYPED_ARRAY = 0x74;
const EXT_REGEXP = 0x78;
const EXT_TIMESTAMP = 0xff;

/** A Set or an Error takes two levels of the encoding for one level of the value. */
const DEPTH_MAX = 2 * NESTING_MAX + 8;
const ERROR_CLASSES = new Map<unknown, ErrorConstructor>(
  Object.entries({ Error, EvalError, RangeError, ReferenceError, SyntaxError, TypeError, URIError }),
);

/** Decodes the extensions that contain no other value. */
const leafExtensionDecoder = new Unpackr({ structuredClone: false });

/**
 * A msgpackr string bundle, which concatenates many strings into two. Holds the unread part of both, and the offset at
 * which the bundle ends.
 */
interface StringBundle {
  readonly texts: [string, string];
  readonly end: number;
}

export class BoundedValueReader {
  readonly #bytes: Buffer;
  readonly #budget: DecodeBudget;
  /**
   * The cost budget for this value's regular expressions. Each value has its own, because the expressions are compiled
   * only when that value is encoded again.
   */
  readonly #regexpBudget = new DecodeBudget(process);
  /** Definitions by record id. A second id byte, if any, is in bits 8 to 15. */
  readonly #recordDefinitions = new Map<number, { readonly names: readonly string[]; readonly idBytes: number }>();
  #bundle: StringBundle | undefined;
  #offset = 0;

  constructor({ buffer, byteOffset, length }: Uint8Array, budget = new DecodeBudget(process)) {
    this.#budget = budget;
    this.#bytes = Buffer.from(buffer, byteOffset, length);
  }

  /** Reads `count` consecutive values, which must fill the input. */
  readAll(count: number): unknown[] {
    const values = this.#readArray(count, 0);
    if ((this.#bundle?.end ?? this.#offset) < this.#bytes.length) throw new CodecError('extra bytes follow the value');
    return values;
  }

  #readValue(depth: number): unknown {
    if (depth > DEPTH_MAX) throw new CodecError(`it is nested more than ${NESTING_MAX} deep`);
    const token = this.#readUint(1);
    if (token < 0x40) return token;
    if (token < 0x80) return this.#recordDefinitions.has(token) ? this.#readRecord(token, depth) : token;
    if (token < 0x90) return this.#readMap(token - 0x80, depth);
    if (token < 0xa0) return this.#readArray(token - 0x90, depth);
    if (token < 0xc0) return this.#readText(token - 0xa0);
    return token >= 0xe0 ? token - 0x100 : this.#readTypedValue(token, depth);
  }

  /** Reads a value whose first byte, 0xc0 to 0xdf, holds only its type. */
  #readTypedValue(token: number, depth: number): unknown {
    if (token >= 0xde) return this.#readMap(this.#readUint(2 << (token - 0xde)), depth);
    if (token >= 0xdc) return this.#readArray(this.#readUint(2 << (token - 0xdc)), depth);
    if (token >= 0xd9) return this.#readText(this.#readUint(1 << (token - 0xd9)));
    if (token >= 0xd4) return this.#readExtension(this.#offset - 1, 1 << (token - 0xd4), depth);
    if (token >= 0xca) return this.#readNumber(token);
    if (token >= 0xc7) return this.#readExtension(this.#offset - 1, this.#readUint(1 << (token - 0xc7)), depth);
    if (token >= 0xc4) return this.#readBinary(this.#readUint(1 << (token - 0xc4)));
    if (token === 0xc1) return this.#readBundledText(depth);
    return token === 0xc0 ? null : token === 0xc3;
  }

  /** Advances by `length` bytes and returns their offset. */
  #skip(length: number): number {
    if (length > this.#bytes.length - this.#offset) throw new CodecError('the value is truncated');
    return (this.#offset += length) - length;
  }

  #readUint(length: number): number {
    return this.#bytes.readUIntBE(this.#skip(length), length);
  }

  #readNumber(token: number): number | bigint {
    if (token === 0xca) return this.#bytes.readFloatBE(this.#skip(4));
    if (token === 0xcb) return this.#bytes.readDoubleBE(this.#skip(8));
    if (token === 0xcf) return this.#bytes.readBigUInt64BE(this.#skip(8));
    if (token === 0xd3) return this.#bytes.readBigInt64BE(this.#skip(8));
    const length = 1 << (token & 3);
    return token < 0xd0 ? this.#readUint(length) : this.#bytes.readIntBE(this.#skip(length), length);
  }

  #readText(length: number): string {
    return this.#bytes.toString('utf8', this.#skip(length), this.#offset);
  }

  #readBinary(length: number): Buffer {
    this.#budget.allocate('builtIn');
    return Buffer.from(this.#bytes.subarray(this.#skip(length), this.#offset));
  }

  #readArray(length: number, depth: number): unknown[] {
    this.#budget.allocate('container');
    // A long array grows as its items arrive, so that a false length allocates nothing.
    const items = new Array<unknown>(Math.min(length, 16));
    for (let index = 0; index < length; index += 1) items[index] = this.#readValue(depth + 1);
    return items;
  }

  #readMap(size: number, depth: number): Map<unknown, unknown> {
    const entries: [unknown, unknown][] = [];
    while (entries.length < size) entries.push([this.#readValue(depth + 1), this.#readValue(depth + 1)]);
    return this.#budget.map(entries);
  }

  #readExtension(start: number, length: number, depth: number): unknown {
    const type = this.#readUint(1);
    const payloadAt = this.#skip(length);
    switch (type) {
      case EXT_UNDEFINED:
        return undefined;
      case EXT_BIGINT:
      case EXT_TYPED_ARRAY:
      case EXT_TIMESTAMP:
        this.#budget.allocate('builtIn');
        return leafExtensionDecoder.unpack(this.#bytes.subarray(start, this.#offset));
      case EXT_RECORD:
        return this.#defineRecord(payloadAt, length, depth);
      case EXT_SET:
        return this.#budget.set(this.#readExtensionArray(depth));
      case EXT_ERROR:
        this.#budget.allocate('error');
        return stacklessError(this.#readExtensionArray(depth));
      case EXT_REGEXP:
        return this.#createInertRegExp(this.#readExtensionArray(depth));
      case EXT_STRING_BUNDLE:
        this.#openBundle(payloadAt + this.#bytes.readUInt32BE(payloadAt));
        return this.#readValue(depth + 1);
      default:
        throw new CodecError(`extension type ${type} is not supported`);
    }
  }

  /** Reads the array that follows an extension. */
  #readExtensionArray(depth: number): unknown[] {
    const parts = this.#readValue(depth + 1);
    if (!Array.isArray(parts)) throw new CodecError('an extension is not followed by an array');
    return parts;
  }

  #defineRecord(idAt: number, idBytes: number, depth: number): object {
    if (idBytes !== 1 && idBytes !== 2) throw new CodecError('a record id is malformed');
    const names = this.#readExtensionArray(depth).map(fieldName);
    this.#recordDefinitions.set((this.#bytes.readUIntLE(idAt, idBytes) & 0xff3f) | 0x40, { names, idBytes });
    return this.#budget.object(names, () => this.#readValue(depth + 1));
  }

  #readRecord(token: number, depth: number): object {
    const first = this.#recordDefinitions.get(token)!;
    const names =
      first.idBytes === 1 ? first.names : this.#recordDefinitions.get(token | (this.#readUint(1) << 8))?.names;
    if (names === undefined) throw new CodecError('a record is not defined');
    return this.#budget.object(names, () => this.#readValue(depth + 1));
  }

  /** Returns a RegExp that only carries the source and flags. A server prints or re-encodes it, and never matches. */
  #createInertRegExp([source, flags = '']: readonly unknown[]): RegExp {
    if (typeof source !== 'string' || typeof flags !== 'string') throw new CodecError('a RegExp is malformed');
    this.#budget.allocate('builtIn');
    this.#regexpBudget.chargePattern(source, flags);
    return Object.defineProperties(/(?:)/, { source: { value: source }, flags: { value: flags } });
  }

  /** Bundles must not overlap, so that no byte is decoded more than twice. */
  #openBundle(textsAt: number): void {
    if (textsAt < (this.#bundle?.end ?? 0)) throw new CodecError('string bundles overlap');
    const resumeAt = this.#offset;
    this.#offset = textsAt;
    const texts: [unknown, unknown] = [this.#readValue(DEPTH_MAX), this.#readValue(DEPTH_MAX)];
    if (texts.some((text) => typeof text !== 'string')) throw new CodecError('a string bundle is malformed');
    this.#bundle = { texts: texts as [string, string], end: this.#offset };
    this.#offset = resumeAt;
  }

  #readBundledText(depth: number): string {
    const length = this.#readValue(depth + 1);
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
