/** Reads small hand-written files, as editors and shells save them: UTF-8, or UTF-16 with a byte order mark. */
import { open } from 'node:fs/promises';
// The package's full module would add the tables of all legacy encodings to the SDK.
import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js';
import { messageOf } from '../../core/errors.js';
import { decodeStrictly } from '../system/strict-text.js';

const TEXT_FILE_BYTES_MAX = 1024 * 1024;

/** Decodes a file's content, without its byte order mark. Throws if it is not valid text. */
export function decodeText(bytes: Uint8Array): string {
  try {
    return decodeStrictly(new TextDecoder(getBOMEncoding(bytes) ?? 'utf-8', { fatal: true }), bytes);
  } catch (cause) {
    throw new Error(`${messageOf(cause)}. Save it as UTF-8`, { cause });
  }
}

/** Reads a file or pipe. Throws as soon as it exceeds 1 MiB. */
export async function readText(path: string): Promise<string> {
  const handle = await open(path, 'r');
  try {
    const bytes = Buffer.allocUnsafe(TEXT_FILE_BYTES_MAX + 1);
    for (let length = 0; length < bytes.length;) {
      const { bytesRead } = await handle.read(bytes, length, bytes.length - length, null);
      if (bytesRead === 0) return decodeText(bytes.subarray(0, length));
      length += bytesRead;
    }
    throw new Error('it is larger than the limit of 1 MiB. Check that it is the right file');
  } finally {
    await handle.close();
  }
}
