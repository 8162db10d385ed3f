/** Decodes the input of `fulcrum import` and `fulcrum check`. */
// Node's own TextDecoder returns wrong characters for valid EUC-KR and Big5, even with the option `fatal`.
import { getBOMEncoding, TextDecoder } from '@exodus/bytes/encoding.js';
import { decodeStrictly } from '../adapters/system/strict-text.js';
import { invalidArgument, messageOf } from '../core/errors.js';
import { peek, type Chunks } from './peek.js';

type Decoder = InstanceType<typeof TextDecoder>;

interface TextOptions {
  /** The subject of an error message, such as the name of the file. */
  readonly name: string;
  /** What the user can do about invalid text. */
  readonly remedy: string;
  /** The encoding of text without a byte order mark. Default: UTF-8. */
  readonly encoding?: string | undefined;
}

const BOM_BYTES_MAX = 3;

/** Converts text to UTF-8 without a byte order mark. Throws INVALID_ARGUMENT, with the line, at invalid text. */
export async function* asUtf8(source: Chunks, { name, remedy, encoding }: TextOptions): AsyncGenerator<Buffer> {
  const { head, chunks } = await peek(source, (start) => start.length >= BOM_BYTES_MAX);
  const createDecoder = (): Decoder => new TextDecoder(getBOMEncoding(head) ?? encoding, { fatal: true });
  // A decoder does not say where it failed. The second one stays a chunk behind, to find the line.
  const [decoder, follower] = [createDecoder(), createDecoder()];
  let line = 1;
  const convert = (chunk: Buffer, stream: boolean): Buffer => {
    try {
      const text = decodeStrictly(decoder, chunk, stream);
      line += follower.decode(chunk, { stream }).split('\n').length - 1;
      return Buffer.from(text);
    } catch (cause) {
      line += countValidLines(follower, chunk);
      throw invalidArgument(`${name} cannot be read at line ${line}: ${messageOf(cause)}. ${remedy}.`, cause);
    }
  };
  for await (const chunk of chunks) yield convert(chunk, true);
  yield convert(Buffer.alloc(0), false);
}

/** Counts the lines that end before the first invalid character. */
function countValidLines(decoder: Decoder, chunk: Buffer): number {
  let count = 0;
  try {
    for (const byte of chunk) if (decodeStrictly(decoder, Uint8Array.of(byte), true) === '\n') count += 1;
  } catch {
    // The caller reports the error.
  }
  return count;
}
