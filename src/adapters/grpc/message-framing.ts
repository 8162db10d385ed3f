/** gRPC message framing: a compression flag byte, a 4-byte length and the payload. */
import type { Writable } from 'node:stream';
import { CodecError } from '../wire/codec-error.js';

const HEAD_BYTES = 5;
/** How long input must stay incomplete before progress is reported, and the interval between reports. */
const PROGRESS_INTERVAL_MS = 100;

/**
 * From these sizes on, a message is written without a copy. Such a message retains the encoder's shared buffer until it
 * is sent, so the limit is higher for replies, which any number of clients may leave unread.
 */
const ZERO_COPY_BYTES_MIN = { request: 8 * 1024, reply: 256 * 1024 };

export class OversizedMessage extends CodecError {}

/** Returns a copy of the message with the gRPC header prepended. */
export function withGrpcHeader(message: Buffer): Buffer {
  const sent = Buffer.allocUnsafe(HEAD_BYTES + message.length);
  sent[0] = 0;
  sent.writeUInt32BE(message.length, 1);
  sent.set(message, HEAD_BYTES);
  return sent;
}

/**
 * Writes the message with its gRPC header. The message must not change until `taken` is called.
 *
 * An HTTP/2 stream sends one write per event loop iteration, so the messages of one callback are joined into one write.
 */
export function writeMessage(stream: Writable, kind: 'request' | 'reply', message: Buffer, taken: () => void): void {
  if (stream.writableCorked === 0) {
    stream.cork();
    process.nextTick(uncork, stream);
  }
  if (message.length < ZERO_COPY_BYTES_MIN[kind]) return void stream.write(withGrpcHeader(message), taken);
  const head = Buffer.allocUnsafe(HEAD_BYTES);
  head[0] = 0;
  head.writeUInt32BE(message.length, 1);
  stream.write(head);
  stream.write(message, taken);
}

function uncork(stream: Writable): void {
  stream.uncork();
}

interface MessageEvents {
  /** A message that arrived in one chunk is a view of that chunk. */
  received(message: Buffer): void;
  /** Handles a message with the compression flag. If omitted, such a message is an error. */
  receivedCompressed?(message: Buffer): void;
  /** Called repeatedly while the bytes of a slow message arrive. */
  progressed?: (() => void) | undefined;
}

/** Reassembles gRPC messages from arbitrarily split stream chunks. */
export class MessageReader {
  /** The received bytes of an incomplete header or message, at the start of this buffer. */
  #partial: Buffer | undefined;
  #partialBytes = 0;
  /** The length of the current message. Undefined until its header is complete. */
  #length: number | undefined;
  #isCompressed = false;
  /** When progress is next reported. Undefined if the last chunk ended with a complete message. */
  #progressDueMs: number | undefined;

  /** @param isBudgeted - grows a message's buffer as its bytes arrive, which costs one more copy */
  constructor(
    public maxBytes: number,
    private readonly events: MessageEvents,
    private readonly isBudgeted = false,
  ) {}

  /** The declared length of the message that is arriving, or 0. */
  get incompleteBytes(): number {
    return this.#length ?? 0;
  }

  /** The most that a budgeted reader allocates in the next `take`, unless the chunk itself needs more. */
  get bufferBytes(): number {
    return Math.min(this.incompleteBytes, 2 * this.#partialBytes);
  }

  take(chunk: Buffer): void {
    let at = 0;
    while (at < chunk.length || this.#length === 0) {
      const neededBytes = this.#length ?? HEAD_BYTES;
      const end = Math.min(chunk.length, at + neededBytes - this.#partialBytes);
      if (end - at === neededBytes) this.#consume(chunk, at, end);
      else this.#append(chunk.subarray(at, end), neededBytes);
      at = end;
    }
    if (this.#length === undefined && this.#partial === undefined) this.#progressDueMs = undefined;
    else this.#reportProgress();
  }

  /** Copies the parts into one buffer. A list of them could be far larger, because each retains a whole socket read. */
  #append(part: Buffer, neededBytes: number): void {
    const start = this.#partial;
    if (start === undefined) this.#partial = part;
    else {
      const filledBytes = this.#partialBytes + part.length;
      const capacity = this.isBudgeted ? Math.max(this.bufferBytes, filledBytes) : neededBytes;
      if (start.length < filledBytes) start.copy((this.#partial = Buffer.allocUnsafe(capacity)));
      part.copy(this.#partial!, this.#partialBytes);
    }
    this.#partialBytes += part.length;
    if (this.#partialBytes === neededBytes) this.#consume(this.#partial!, 0, neededBytes);
  }

  /** Handles a complete header or message. */
  #consume(bytes: Buffer, from: number, to: number): void {
    this.#partial = undefined;
    this.#partialBytes = 0;
    if (this.#length === undefined) return this.#readHeader(bytes, from);
    this.#length = undefined;
    if (this.#isCompressed) this.events.receivedCompressed?.(bytes.subarray(from, to));
    else this.events.received(bytes.subarray(from, to));
  }

  #readHeader(bytes: Buffer, at: number): void {
    this.#isCompressed = bytes[at] !== 0;
    if (this.#isCompressed && this.events.receivedCompressed === undefined)
      throw new CodecError('compressed messages are not supported');
    const length = bytes.readUInt32BE(at + 1);
    if (length > this.maxBytes)
      throw new OversizedMessage(`a message of ${length} bytes is larger than the maximum of ${this.maxBytes} bytes`);
    this.#length = length;
  }

  #reportProgress(): void {
    if (this.events.progressed === undefined) return;
    const nowMs = performance.now();
    this.#progressDueMs ??= nowMs + PROGRESS_INTERVAL_MS;
    if (nowMs < this.#progressDueMs) return;
    this.#progressDueMs = nowMs + PROGRESS_INTERVAL_MS;
    this.events.progressed();
  }
}
