/** Thrown for malformed data during encoding or decoding. */
export class CodecError extends Error {
  override readonly name = 'CodecError';
}
