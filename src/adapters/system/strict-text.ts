/** Decodes the text of users' files, and refuses bytes that would become wrong characters. */
import type { TextDecoder } from 'node:util';

/**
 * Throws an error that states the cause if the bytes are invalid or hold a NUL character. Most UTF-16 without a byte
 * order mark is valid UTF-8, and only its NUL characters show that it is misread.
 * @param decoder - a decoder with the option `fatal`
 * @param stream - whether more bytes follow
 */
export function decodeStrictly(decoder: TextDecoder, bytes: Uint8Array, stream = false): string {
  let cause: unknown;
  try {
    const text = decoder.decode(bytes, { stream });
    if (!text.includes('\0')) return text;
  } catch (error) {
    cause = error;
  }
  if (bytes.includes(0) && !decoder.encoding.startsWith('utf-16'))
    throw new Error('it has NUL bytes, as UTF-16 without a byte order mark does', { cause });
  throw new Error(`it is not valid ${decoder.encoding.toUpperCase()} text`, { cause });
}
