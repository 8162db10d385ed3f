/** Messages as gRPC puts them on a stream: a byte that says whether they are compressed, their length, and they. */
import { CodecError } from '../wire/codec-error.js';

const HEAD_BYTES = 5;

export class OversizedMessage extends CodecError {}

/** The message as it is sent: a copy. */
export function withLength(message: Buffer): Buffer {
  const sent = Buffer.allocUnsafe(HEAD_BYTES + message.length);
  sent[0] = 0;
  sent.writeUInt32BE(message.length, 1);
  sent.set(message, HEAD_BYTES);
  return sent;
}

/** Takes messages out of what a stream brings, however it was cut on its way. */
export class MessageReader {
  #chunks: Buffer[] = [];
  #bytes = 0;
  /** How many bytes have to be there before there is anything to do. */
  #needed = HEAD_BYTES;

  /** `received`: a message is a view of what the stream has brought. */
  constructor(
    private readonly maxBytes: number,
    private readonly received: (message: Buffer) => void,
  ) {}

  take(chunk: Buffer): void {
    this.#chunks.push(chunk);
    this.#bytes += chunk.length;
    if (this.#bytes < this.#needed) return;
    const all = this.#chunks.length === 1 ? chunk : Buffer.concat(this.#chunks, this.#bytes);
    let at = 0;
    while (this.#fits(all, at)) {
      const end = at + this.#needed;
      const message = all.subarray(at + HEAD_BYTES, end);
      at = end;
      this.received(message);
    }
    this.#chunks = at === all.length ? [] : [all.subarray(at)];
    this.#bytes = all.length - at;
  }

  /** Whether the whole message is there that begins here; if not, `#needed` says how much it takes. */
  #fits(all: Buffer, at: number): boolean {
    this.#needed = HEAD_BYTES;
    if (all.length - at < HEAD_BYTES) return false;
    if (all[at] !== 0) throw new CodecError('a message is compressed, which was not asked for');
    const length = all.readUInt32BE(at + 1);
    if (length > this.maxBytes)
      throw new OversizedMessage(`a message of ${length} bytes is larger than max, ${this.maxBytes}`);
    this.#needed += length;
    return all.length - at >= this.#needed;
  }
}
