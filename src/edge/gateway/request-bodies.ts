/** Buffers and decompresses request bodies, with a size limit per request and a total limit for load shedding. */
import type { IncomingHttpHeaders } from 'node:http';
import { createGunzip, createInflate } from 'node:zlib';
import { VALUE_BYTES_MAX } from '../../core/defaults.js';
import { FulcrumError, invalidArgument } from '../../core/errors.js';
import { BodyTooLargeError, UnsupportedEncodingError } from './http-messages.js';

/**
 * Maximum size of a request body: twice the maximum value size, because a value's JSON can be larger than its stored
 * form.
 */
const BODY_BYTES_MAX = 2 * VALUE_BYTES_MAX;
const BUFFERED_BYTES_MAX = 128 * 1024 * 1024;
const DECODERS = new Map([
  ['gzip', createGunzip],
  ['x-gzip', createGunzip],
  ['deflate', createInflate],
]);

export class RequestBodyReader {
  #bufferedBytes = 0;

  /** `allBytesMax` limits the total size of the bodies being read concurrently. */
  constructor(private readonly allBytesMax = BUFFERED_BYTES_MAX) {}

  /**
   * Rejects with {@link BodyTooLargeError} if this body is too large before or after decompression, or with OVERLOADED
   * if the total limit is exceeded.
   */
  async read(request: AsyncIterable<Buffer>, headers: IncomingHttpHeaders = {}): Promise<Buffer> {
    const transfer = headers['transfer-encoding']?.toLowerCase() ?? 'chunked';
    if (transfer !== 'chunked') throw new UnsupportedEncodingError('Transfer-Encoding', transfer);
    const coding = headers['content-encoding']?.toLowerCase() ?? '';
    if (coding === '' || coding === 'identity') return this.#collect(request, false);
    const createDecoder = DECODERS.get(coding);
    if (createDecoder === undefined) throw new UnsupportedEncodingError('Content-Encoding', coding);
    const compressed = await this.#collect(request, false);
    this.#bufferedBytes += compressed.length;
    try {
      const decoder = createDecoder().end(compressed);
      const body = await this.#collect(decoder, true);
      if (decoder.bytesWritten < compressed.length) throw new Error('other data follows its end');
      return body;
    } catch (cause) {
      if (cause instanceof BodyTooLargeError || cause instanceof FulcrumError) throw cause;
      const problem = `The body is not valid ${coding} data: ${(cause as Error).message}.`;
      throw invalidArgument(`${problem} Nothing was stored. Check the Content-Encoding header.`, cause);
    } finally {
      this.#bufferedBytes -= compressed.length;
    }
  }

  async #collect(source: AsyncIterable<Buffer>, isDecompressed: boolean): Promise<Buffer> {
    const parts: Buffer[] = [];
    let bytes = 0;
    try {
      for await (const part of source) {
        bytes += part.length;
        this.#bufferedBytes += part.length;
        if (bytes > BODY_BYTES_MAX) throw new BodyTooLargeError(BODY_BYTES_MAX, isDecompressed);
        if (this.#bufferedBytes > this.allBytesMax) throw overloaded();
        parts.push(part);
      }
      return Buffer.concat(parts);
    } finally {
      this.#bufferedBytes -= bytes;
    }
  }
}

function overloaded(): FulcrumError {
  const message = 'The gateway is receiving too much data from concurrent requests. Nothing was done. Retry later.';
  return new FulcrumError({ code: 'OVERLOADED', message, definite: true, retryable: true, retryAfterMs: 1_000 });
}
