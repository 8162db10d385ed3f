/** Buffers request bodies, with a size limit per request and a total limit for load shedding. */
import type { IncomingMessage } from 'node:http';
import { VALUE_BYTES_MAX } from '../../core/defaults.js';
import { FulcrumError } from '../../core/errors.js';
import { TooLarge } from './exchange.js';

/**
 * Maximum size of a request body: twice the maximum value size, because a value's JSON can be larger than its stored
 * form.
 */
const BODY_BYTES_MAX = 2 * VALUE_BYTES_MAX;
const ALL_BYTES_MAX = 128 * 1024 * 1024;

export class RequestBodies {
  #allBytes = 0;

  /** `allBytesMax` limits the total size of the bodies being read concurrently. */
  constructor(private readonly allBytesMax = ALL_BYTES_MAX) {}

  /** Rejects with {@link TooLarge} if this body is too large, or with OVERLOADED if the total limit is exceeded. */
  async read(request: AsyncIterable<Buffer> | IncomingMessage): Promise<Buffer> {
    const parts: Buffer[] = [];
    let bytes = 0;
    try {
      for await (const part of request as AsyncIterable<Buffer>) {
        bytes += part.length;
        this.#allBytes += part.length;
        if (bytes > BODY_BYTES_MAX) throw new TooLarge(BODY_BYTES_MAX);
        if (this.#allBytes > this.allBytesMax) throw overloaded();
        parts.push(part);
      }
      return Buffer.concat(parts);
    } finally {
      this.#allBytes -= bytes;
    }
  }
}

function overloaded(): FulcrumError {
  const message = 'The gateway is receiving too much data from concurrent requests. Nothing was done. Retry later.';
  return new FulcrumError({ code: 'OVERLOADED', message, definite: true, retryable: true, retryAfterMs: 1_000 });
}
