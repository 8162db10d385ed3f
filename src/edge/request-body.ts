/** Buffers the body of an HTTP request within a server's upload budget. */
import type { Socket } from 'node:net';
import { finished, type Readable } from 'node:stream';
import { LARGE_VALUE_BYTES } from '../core/defaults.js';
import { FulcrumError } from '../core/errors.js';
import type { Upload, UploadBudget } from '../core/limits/upload-budget.js';

/** The memory of one request's body. Call `release` once the request has been handled. */
export class RequestBody {
  /** The authenticated user, whose share of the budget the body uses. Set it before `read`. */
  user: string | undefined;
  /** Only a large body has one. */
  #upload: Upload | undefined;
  /** The read in progress. */
  #reading: { readonly source: Readable; readonly fail: (error: Error) => void } | undefined;

  constructor(
    private readonly uploads: UploadBudget,
    private readonly socket: Partial<Pick<Socket, 'remoteAddress' | 'remotePort'>>,
  ) {}

  /**
   * Reads the request, or a stream that decodes the previous result. Resolves with undefined as soon as the source
   * exceeds `bytesMax`, and rejects with OVERLOADED if the budget refuses it. Both discard the rest of the source.
   *
   * @param declaredBytes - the Content-Length, or NaN if there is none
   */
  read(source: Readable, bytesMax: number, declaredBytes = NaN): Promise<Buffer | undefined> {
    const largeBytes = declaredBytes < bytesMax ? declaredBytes : bytesMax;
    // Parts are copied into one buffer, because a part of one byte can retain a whole socket read.
    let buffer = Buffer.allocUnsafe(largeBytes <= LARGE_VALUE_BYTES ? largeBytes : LARGE_VALUE_BYTES);
    let length = 0;
    return new Promise((resolve, reject) => {
      const take = (part: Buffer): void => {
        if (length + part.length > largeBytes) return stop(() => resolve(undefined));
        if (length + part.length > buffer.length) {
          const capacity = Math.min(largeBytes, 2 * (length + part.length));
          if (!this.#reserve(capacity, largeBytes)) return source.pause().unshift(part);
          const start = buffer;
          start.copy((buffer = Buffer.allocUnsafe(capacity)), 0, 0, length);
        }
        length += part.copy(buffer, length);
        this.#upload?.received(part.length);
      };
      const stop = (settle: () => void): void => {
        source.off('data', take).resume();
        this.#reading = undefined;
        settle();
        buffer = Buffer.alloc(0);
      };
      this.#reading = { source, fail: (error) => stop(() => reject(error)) };
      finished(source.on('data', take), { writable: false }, (error) => {
        if (this.#reading?.source === source) stop(() => (error ? reject(error) : resolve(this.#trim(buffer, length))));
      });
    });
  }

  release(): void {
    this.#upload?.release();
  }

  #reserve(bytes: number, sizeBytes: number): boolean {
    this.#upload ??= this.uploads.open(`${this.socket.remoteAddress}:${this.socket.remotePort}`, {
      user: () => this.user,
      granted: () => this.#reading?.source.resume(),
      refused: (error) => this.#reading?.fail(new FulcrumError(error)),
    });
    return this.#upload.reserve(bytes, sizeBytes);
  }

  #trim(buffer: Buffer, length: number): Buffer {
    if (length > LARGE_VALUE_BYTES) this.#upload?.reserve(length);
    this.#upload?.complete();
    return length === buffer.length ? buffer : Buffer.from(buffer.subarray(0, length));
  }
}
