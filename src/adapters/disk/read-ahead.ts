/** Reads many large files in sequence, so that the disk reads one file while the caller processes the previous one. */
import { open } from 'node:fs/promises';
import { isDiskError } from './disk-errors.js';

/**
 * Yields each file's content, or undefined for a missing file. The content is valid until the next one is requested.
 */
export async function* readAhead(paths: readonly string[]): AsyncGenerator<Buffer | undefined> {
  const readers = [createSingleBufferReader(), createSingleBufferReader()];
  const start = (index: number): Promise<Buffer | undefined> | undefined =>
    index < paths.length ? readers[index % 2]!(paths[index]!) : undefined;
  for (let index = 0, reading = start(0); reading !== undefined;) {
    const content = await reading;
    index += 1;
    reading = start(index);
    // A failure is thrown by the next iteration, unless the caller has stopped by then.
    reading?.catch(() => undefined);
    yield content;
  }
}

/**
 * Returns a function that reads files into one buffer. The page faults of a new buffer cost more than a cached read.
 */
function createSingleBufferReader(): (path: string) => Promise<Buffer | undefined> {
  let buffer = Buffer.alloc(0);
  return async (path) => {
    const file = await open(path).catch((error: unknown) => {
      if (isDiskError(error, 'missing')) return undefined;
      throw error;
    });
    if (file === undefined) return undefined;
    try {
      const { size } = await file.stat();
      // The margin avoids another allocation for a slightly larger file.
      if (size > buffer.length) buffer = Buffer.allocUnsafeSlow(Math.ceil(size * 1.25));
      let length = 0;
      while (length < size) {
        const { bytesRead } = await file.read(buffer, length, size - length, length);
        if (bytesRead === 0) break;
        length += bytesRead;
      }
      return buffer.subarray(0, length);
    } finally {
      await file.close();
    }
  };
}
