/** gRPC message framing: a compression flag byte, a 4-byte length and the payload. */
import type { Writable } from 'node:stream';
import { CodecError } from '../wire/codec-error.js';

const HEAD_BYTES = 5;
/** How long input must stay incomplete before progress is reported, and the interval between reports. */
const PROGRESS_INTERVAL_MS = 100;

/** From this size on, a separate write of the header costs less than a copy of the message. */
const ZERO_COPY_BYTES_MIN = 256 * 1024;

export class OversizedMessage extends CodecError {}

/** Returns a copy of the message with the gRPC header prepended. */
export function withGrpcHeader(message: Buffer): Buffer {
  const sent = Buffer.allocUnsafe(HEAD_BYTES + message.length);
  sent[0] = 0;
  sent.writeUInt32BE(message.length, 1);
  sent.set(message, HEAD_BYTES);
  return sent;
}

/** Writes the message with its gRPC header. The message must not change until `taken` is called. */
export function writeMessage(stream: Writable, message: Buffer, taken: () => void): void {
  if (message.length < ZERO_COPY_BYTES_MIN) return void stream.write(withGrpcHeader(message), taken);
  const head = Buffer.alloc(HEAD_BYTES);
  head.writeUInt32BE(message.length, 1);
  stream.cork();
  stream.write(head);
  stream.write(message, taken);
  stream.uncork();
}

/** Reassembles gRPC messages from arbitrarily split stream chunks. */
export class MessageReader {
  #chunks: Buffer[] = [];
  #bufferedBytes = 0;
  /** Bytes required to complete the next header or message. */
  #neededBytes = HEAD_BYTES;
  /** When progress is next reported. Undefined if the last chunk ended with a complete message. */
  #progressDueMs: number | undefined;

  /**
   * @param received - gets views of the input, not copies
   * @param progressed - called repeatedly while the bytes of a slow message arrive
   */
  constructor(
    private readonly maxBytes: number,
    private readonly received: (message: Buffer) => void,
    private readonly progressed?: () => void,
  ) {}

  take(chunk: Buffer): void {
    this.#chunks.push(chunk);
    this.#bufferedBytes += chunk.length;
    if (this.#bufferedBytes >= this.#neededBytes) this.#deliver(chunk);
    if (this.#bufferedBytes === 0) this.#progressDueMs = undefined;
    else this.#reportProgress();
  }

  #reportProgress(): void {
    const nowMs = performance.now();
    this.#progressDueMs ??= nowMs + PROGRESS_INTERVAL_MS;
    if (nowMs < this.#progressDueMs) return;
    this.#progressDueMs = nowMs + PROGRESS_INTERVAL_MS;
    this.progressed?.();
  }

  #deliver(chunk: Buffer): void {
    const all = this.#chunks.length === 1 ? chunk : Buffer.concat(this.#chunks, this.#bufferedBytes);
    let at = 0;
    while (this.#isMessageComplete(all, at)) {
      const end = at + this.#neededBytes;
      const message = all.subarray(at + HEAD_BYTES, end);
      at = end;
      this.received(message);
    }
    this.#chunks = at === all.length ? [] : [all.subarray(at)];
    this.#bufferedBytes = all.length - at;
  }

  /** Returns whether the message at `at` is complete, and sets `#neededBytes` to the bytes it requires. */
  #isMessageComplete(all: Buffer, at: number): boolean {
    this.#neededBytes = HEAD_BYTES;
    if (all.length - at < HEAD_BYTES) return false;
    if (all[at] !== 0) throw new CodecError('compressed messages are not supported');
    const length = all.readUInt32BE(at + 1);
    if (length > this.maxBytes)
      throw new OversizedMessage(`a message of ${length} bytes is larger than the maximum of ${this.maxBytes} bytes`);
    this.#neededBytes += length;
    return all.length - at >= this.#neededBytes;
  }
}
