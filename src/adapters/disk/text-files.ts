/** Reads small hand-written files, as editors and shells save them: UTF-8 or UTF-16, with or without a BOM. */
import { open } from 'node:fs/promises';

const TEXT_FILE_BYTES_MAX = 1024 * 1024;

/** Returns the UTF-16 encoding that a file's first bytes show, by a BOM or an ASCII character. */
export function detectUtf16([first, second]: Uint8Array): 'utf-16le' | 'utf-16be' | undefined {
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return 'utf-16le';
  if ((first === 0xfe && second === 0xff) || (first === 0 && second !== 0 && second !== undefined)) return 'utf-16be';
  return undefined;
}

/** Decodes a file's content, without its BOM. */
export function decodeText(bytes: Uint8Array): string {
  return new TextDecoder(detectUtf16(bytes) ?? 'utf-8').decode(bytes);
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
