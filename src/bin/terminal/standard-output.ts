import { createWriteStream, fstatSync } from 'node:fs';
import { permanentRefusal } from '../../core/errors.js';

/** Streams a command's data. Throws unless every byte was written. */
export async function writeToStandardOutput(chunks: AsyncIterable<Uint8Array | string>): Promise<void> {
  // `process.stdout` ignores a short write to a file, as on a disk that is almost full.
  const stream = fstatSync(1).isFile() ? createWriteStream('', { fd: 1, autoClose: false }) : process.stdout;
  stream.on('error', () => undefined);
  for await (const chunk of chunks) {
    const error = await new Promise<Error | null | undefined>((resolve) => stream.write(chunk, resolve));
    if (!error) continue;
    const message = `Standard output cannot be written: ${error.message}. The output is incomplete.`;
    throw permanentRefusal('UNAVAILABLE', message, error);
  }
}
