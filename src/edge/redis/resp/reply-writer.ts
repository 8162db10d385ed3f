/** Encodes RESP replies into large buffers, so that many replies need only one socket write. */
import {
  ErrorReply,
  MapReply,
  PushReply,
  MultiReply,
  NULL_ARRAY,
  StatusReply,
  type Protocol,
  type RespReply,
} from './reply.js';

const SLAB_BYTES = 64 * 1024;
/** Space reserved for a bulk string's length prefix and line endings. */
const BULK_OVERHEAD_BYTES = 24;
const DOLLAR = 0x24;
const COLON = 0x3a;
const CR = 0x0d;
const LF = 0x0a;

export class ReplyWriter {
  #slab = Buffer.allocUnsafeSlow(SLAB_BYTES);
  /** Start offset of the data that `take` has not returned yet. */
  #startOffset = 0;
  #writeOffset = 0;

  /** Number of bytes written since the last `take`. */
  get length(): number {
    return this.#writeOffset - this.#startOffset;
  }

  /** Returns the bytes written since the last call. The writer never reuses that memory. */
  take(): Buffer {
    const taken = this.#slab.subarray(this.#startOffset, this.#writeOffset);
    this.#startOffset = this.#writeOffset;
    return taken;
  }

  write(reply: RespReply, protocol: Protocol): void {
    if (reply instanceof Uint8Array) this.#writeBulkString(reply);
    else if (reply === null) this.#writeLine(protocol === 3 ? '_' : '$-1');
    else if (typeof reply === 'number' && reply >= 0 && reply < 10) this.#writeDigit(reply);
    else if (typeof reply === 'number' || typeof reply === 'bigint') this.#writeLine(`:${reply}`);
    else if (typeof reply === 'string') this.#writeBulkString(Buffer.from(reply));
    else if (reply instanceof StatusReply) this.#writeLine(`+${reply.text}`);
    else if (reply instanceof ErrorReply) this.#writeError(reply);
    else this.#writeAggregate(reply, protocol);
  }

  #writeAggregate(reply: MapReply | MultiReply | PushReply | readonly RespReply[], protocol: Protocol): void {
    if (reply instanceof MapReply) this.#writeMap(reply, protocol);
    else if (reply instanceof MultiReply) for (const one of reply.replies) this.write(one, protocol);
    else if (reply instanceof PushReply) this.#writeArray(protocol === 3 ? '>' : '*', reply.parts, protocol);
    else if (reply === NULL_ARRAY) this.#writeLine(protocol === 3 ? '_' : '*-1');
    else this.#writeArray('*', reply, protocol);
  }

  #writeArray(mark: string, parts: readonly RespReply[], protocol: Protocol): void {
    this.#writeLine(`${mark}${parts.length}`);
    for (const one of parts) this.write(one, protocol);
  }

  #writeMap({ entries }: MapReply, protocol: Protocol): void {
    this.#writeLine(protocol === 3 ? `%${entries.length}` : `*${entries.length * 2}`);
    for (const [name, value] of entries) {
      this.write(name, protocol);
      this.write(value, protocol);
    }
  }

  #writeBulkString(bytes: Uint8Array): void {
    const { length } = bytes;
    this.#reserve(length + BULK_OVERHEAD_BYTES);
    const slab = this.#slab;
    let at = this.#writeOffset;
    slab[at++] = DOLLAR;
    if (length < 10) slab[at++] = 0x30 + length;
    else at += slab.write(String(length), at, 'latin1');
    slab[at++] = CR;
    slab[at++] = LF;
    slab.set(bytes, at);
    at += length;
    slab[at++] = CR;
    slab[at++] = LF;
    this.#writeOffset = at;
  }

  #writeDigit(digit: number): void {
    this.#reserve(4);
    const slab = this.#slab;
    slab[this.#writeOffset++] = COLON;
    slab[this.#writeOffset++] = 0x30 + digit;
    slab[this.#writeOffset++] = CR;
    slab[this.#writeOffset++] = LF;
  }

  /** Writes an error as UTF-8, because its message may contain a key. */
  #writeError({ message }: ErrorReply): void {
    const bytes = Buffer.from(`-${message}\r\n`);
    this.#reserve(bytes.length);
    this.#slab.set(bytes, this.#writeOffset);
    this.#writeOffset += bytes.length;
  }

  #writeLine(text: string): void {
    this.#reserve(text.length + 2);
    this.#writeOffset += this.#slab.write(text, this.#writeOffset, 'latin1');
    this.#slab[this.#writeOffset++] = CR;
    this.#slab[this.#writeOffset++] = LF;
  }

  #reserve(bytes: number): void {
    if (this.#writeOffset + bytes <= this.#slab.length) return;
    const { length } = this;
    const slab = Buffer.allocUnsafeSlow(Math.max(SLAB_BYTES, length * 2 + bytes));
    this.#slab.copy(slab, 0, this.#startOffset, this.#writeOffset);
    this.#slab = slab;
    this.#startOffset = 0;
    this.#writeOffset = length;
  }
}
