import { DecodeBudget } from '../../core/values/decode-budget.js';
import { messageOf } from '../../core/errors.js';
import type { ValueEncoding } from '../../core/register/state.js';
import type { ValueCodec } from '../../ports/value-codec.js';
import { BoundedValueReader } from './bounded-value-reader.js';
import { CodecError } from './codec-error.js';
import { MsgpackValueCodec } from './value-codec.js';
import { hasTrailer, unpackWithTrailer } from './value-trailer.js';

/** The codec of a process that serves several users, where one user's value must not stall the others. */
export class ServerValueCodec extends MsgpackValueCodec {
  /** Throws a CodecError for a malformed or too costly value. */
  override decode(bytes: Uint8Array, encoding: ValueEncoding, budget = new DecodeBudget(process)): unknown {
    if (encoding === 'bytes') return super.decode(bytes, encoding);
    try {
      if (!hasTrailer(bytes)) return new BoundedValueReader(bytes, budget).readAll(1)[0];
      return unpackWithTrailer(bytes, (body) => new BoundedValueReader(body, budget).readAll(2), budget);
    } catch (cause) {
      throw cause instanceof CodecError ? cause : new CodecError(messageOf(cause), { cause });
    }
  }

  withSharedBudget(): ValueCodec {
    const budget = new DecodeBudget(process);
    return { encode: (value) => this.encode(value), decode: (bytes, encoding) => this.decode(bytes, encoding, budget) };
  }
}
