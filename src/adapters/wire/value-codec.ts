import { types } from 'node:util';
import { Packr } from 'msgpackr';
import type { ValueEncoding } from '../../core/register/state.js';
import type { EncodedValue, ValueCodec } from '../../ports/value-codec.js';
import { keepingByteOrderMarks, mayLoseByteOrderMark } from './byte-order-mark.js';
import { ValueNormalizer } from './value-normalizer.js';
import { hasTrailer, packWithTrailer, unpackWithTrailer } from './value-trailer.js';

const SMALL_VALUE_BYTES = 1_024;

/** The key of an internal `connect` option that replaces the codec. */
export const VALUE_CODEC = Symbol('value codec');

export interface CodecOption {
  readonly [VALUE_CODEC]?: MsgpackValueCodec;
}

/** Stores bytes unchanged and every other value as MessagePack with msgpackr's extensions (docs/sdk/values.md). */
export class MsgpackValueCodec implements ValueCodec {
  readonly #packr = new Packr({
    moreTypes: true,
    useBigIntExtension: true,
    copyBuffers: true,
    // Disable shared object references. Fulcrum never writes them, and a malicious value could use them to exhaust
    // memory.
    structuredClone: false,
    // ValueNormalizer calls toJSON instead of msgpackr, so that the returned value is validated too.
    useToJSON: false,
  });

  encode(value: unknown): EncodedValue {
    const normalizer = new ValueNormalizer();
    const normal = normalizer.normalize(value);
    // Copy the bytes so that a retry sends the same value even if the caller modifies its buffer.
    if (types.isUint8Array(value)) return { bytes: copyOf(value), encoding: 'bytes' };
    if (normal === undefined) throw new TypeError('undefined is not a value: store null, or delete the key');
    const { trailer } = normalizer;
    const bytes = trailer === undefined ? this.#packr.pack(normal) : packWithTrailer(this.#packr, normal, trailer);
    return { bytes, encoding: 'msgpack' };
  }

  decode(bytes: Uint8Array, encoding: ValueEncoding): unknown {
    if (encoding === 'bytes') return copyOf(bytes);
    // msgpackr gives a nested Buffer the class of its input.
    const input = Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    return mayLoseByteOrderMark(bytes) ? keepingByteOrderMarks(() => this.#unpack(input)) : this.#unpack(input);
  }

  #unpack(bytes: Buffer): unknown {
    if (hasTrailer(bytes)) return unpackWithTrailer(bytes, (body) => this.#packr.unpackMultiple(body));
    if (bytes.length <= SMALL_VALUE_BYTES) return this.#packr.unpack(bytes);
    // If bytes are left over, `unpack` converts the whole value to JSON for its error message, which can take gigabytes.
    let value: unknown;
    this.#packr.unpackMultiple(bytes, (first: unknown, _start, end) => {
      if (end !== bytes.length) throw new TypeError('extra bytes follow the value');
      value = first;
    });
    return value;
  }
}

/** Copies into Node's Buffer pool. A separate ArrayBuffer costs four times as much, plus garbage collection. */
function copyOf(bytes: Uint8Array): Buffer {
  const copy = Buffer.allocUnsafe(bytes.length);
  copy.set(bytes);
  return copy;
}
