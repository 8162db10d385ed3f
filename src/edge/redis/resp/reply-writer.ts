/** Encodes RESP replies into large buffers, so that many replies need only one socket write. */
import { ErrorReply, MapReply, Push, MultiReply, NULL_ARRAY, Status, type Protocol, type RespReply } from './reply.js';

const SLAB_BYTES = 64 * 1024;
/** Space reserved for a bulk string's length prefix and line endings. */
const FRAME_BYTES = 24;
const DOLLAR = 0x24;
const COLON = 0x3a;
const CR = 0x0d;
const LF = 0x0a;

export class ReplyWriter {
  #slab = Buffer.allocUnsafeSlow(SLAB_BYTES);
  /** Start offset of the data that `take` has not returned yet. */
  #from = 0;
  #at = 0;

  /** Number of bytes written since the last `take`. */
  get length(): number {
    return this.#at - this.#from;
  }

  /** Returns the bytes written since the last call. The writer never reuses that memory. */
  take(): Buffer {
    const taken = this.#slab.subarray(this.#from, this.#at);
    this.#from = this.#at;
    return taken;
  }

  write(reply: RespReply, protocol: Protocol): void {
    if (reply instanceof Uint8Array) this.#bulk(reply);
    else if (reply === null) this.#line(protocol === 3 ? '_' : '$-1');
    else if (typeof reply === 'number' && reply >= 0 && reply < 10) this.#digit(reply);
    else if (typeof reply === 'number' || typeof reply === 'bigint') this.#line(`:${reply}`);
    else if (typeof reply === 'string') this.#bulk(Buffer.from(reply));
    else if (reply instanceof Status) this.#line(`+${reply.text}`);
    else if (reply instanceof ErrorReply) this.#error(reply);
    else this.#nested(reply, protocol);
  }

  #nested(reply: MapReply | MultiReply | Push | readonly RespReply[], protocol: Protocol): void {
    if (reply instanceof MapReply) this.#fields(reply, protocol);
    else if (reply instanceof MultiReply) for (const one of reply.replies) this.write(one, protocol);
    else if (reply instanceof Push) this.#list(protocol === 3 ? '>' : '*', reply.parts, protocol);
    else if (reply === NULL_ARRAY) this.#line(protocol === 3 ? '_' : '*-1');
    else this.#list('*', reply, protocol);
  }

  #list(mark: string, parts: readonly RespReply[], protocol: Protocol): void {
    this.#line(`${mark}${parts.length}`);
    for (const one of parts) this.write(one, protocol);
  }

  #fields({ entries }: MapReply, protocol: Protocol): void {
    this.#line(protocol === 3 ? `%${entries.length}` : `*${entries.length * 2}`);
    for (const [name, value] of entries) {
      this.write(name, protocol);
      this.write(value, protocol);
    }
  }

  #bulk(bytes: Uint8Array): void {
    const { length } = bytes;
    this.#reserve(length + FRAME_BYTES);
    const slab = this.#slab;
    let at = this.#at;
    slab[at++] = DOLLAR;
    if (length < 10) slab[at++] = 0x30 + length;
    else at += slab.write(String(length), at, 'latin1');
    slab[at++] = CR;
    slab[at++] = LF;
    slab.set(bytes, at);
    at += length;
    slab[at++] = CR;
    slab[at++] = LF;
    this.#at = at;
  }

  #digit(digit: number): void {
    this.#reserve(4);
    const slab = this.#slab;
    slab[this.#at++] = COLON;
    slab[this.#at++] = 0x30 + digit;
    slab[this.#at++] = CR;
    slab[this.#at++] = LF;
  }

  /** Writes an error as UTF-8, because its message may contain a key. */
  #error({ message }: ErrorReply): void {
    const bytes = Buffer.from(`-${message}\r\n`);
    this.#reserve(bytes.length);
    this.#slab.set(bytes, this.#at);
    this.#at += bytes.length;
  }

  #line(text: string): void {
    this.#reserve(text.length + 2);
    this.#at += this.#slab.write(text, this.#at, 'latin1');
    this.#slab[this.#at++] = CR;
    this.#slab[this.#at++] = LF;
  }

  #reserve(bytes: number): void {
    if (this.#at + bytes <= this.#slab.length) return;
    const { length } = this;
    const slab = Buffer.allocUnsafeSlow(Math.max(SLAB_BYTES, length * 2 + bytes));
    this.#slab.copy(slab, 0, this.#from, this.#at);
    this.#slab = slab;
    this.#from = 0;
    this.#at = length;
  }
}
