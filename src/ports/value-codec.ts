import type { ValueEncoding } from '../core/register/state.js';

export interface EncodedValue {
  /** A snapshot of the value, unaffected by the caller's later changes to it. */
  readonly bytes: Uint8Array;
  readonly encoding: ValueEncoding;
}

/** Converts between application values and stored bytes. */
export interface ValueCodec {
  /** Throws an Error that says which part of the value cannot be stored. */
  encode(value: unknown): EncodedValue;
  /** Returns a value that shares no memory with `bytes`. Throws if they are not valid for `encoding`. */
  decode(bytes: Uint8Array, encoding: ValueEncoding): unknown;
  /** For a codec that limits the work of decoding: returns one that applies the limit to all its values together. */
  withSharedBudget?(): ValueCodec;
}
