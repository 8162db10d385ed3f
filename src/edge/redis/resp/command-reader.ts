/**
 * Incremental RESP command parser. Commands that arrive in one chunk are parsed without copying. Partial commands
 * accumulate in a buffer that doubles in size, so parsing takes linear time however the input is split.
 */
import { inlineWords } from './inline-command.js';
import { CommandArgs } from './command-args.js';

/** The input is not valid RESP or exceeds a limit. The rest of the stream cannot be parsed. */
export class ProtocolError extends Error {}

export interface ReaderLimits {
  /** Maximum number of arguments per command, including its name. */
  readonly words: number;
  /** Maximum size of one argument. */
  readonly wordBytes: number;
  /** Maximum size of one command. */
  readonly commandBytes: number;
}

const STAR = 0x2a;
const DOLLAR = 0x24;
const MINUS = 0x2d;
const CR = 0x0d;
const LF = 0x0a;
const LINE_BREAK_BYTES = 2;
/** Maximum number of digits in a length prefix. */
const DIGITS_MAX = 12;
const INLINE_BYTES_MAX = 16 * 1024;
const COLLECTED_BYTES_MIN = 16 * 1024;
const NOTHING = Buffer.alloc(0);

export class CommandReader {
  limits: ReaderLimits;
  #buffer: Buffer = NOTHING;
  /** End offset of the received data. */
  #end = 0;
  #at = 0;
  /** Start offset of the command being parsed. */
  #from = 0;
  /** Whether the reader allocated the buffer and may therefore append to it. */
  #isOwn = false;
  #offsets: number[] = [];
  /** Arguments remaining in the current command, or 0 between commands. */
  #left = 0;
  /** Length of the next argument, or -1 if its header has not been parsed. */
  #length = -1;

  constructor(limits: ReaderLimits) {
    this.limits = limits;
  }

  /** Number of buffered bytes not yet returned as commands. */
  get held(): number {
    return this.#end - this.#from;
  }

  /** Adds input. The reader may retain `chunk`, so the caller must not modify it afterwards. */
  feed(chunk: Buffer): void {
    if (this.held === 0) {
      this.#buffer = chunk;
      this.#end = chunk.length;
      this.#isOwn = false;
      this.#moveTo(0);
      return;
    }
    if (!this.#isOwn || this.#end + chunk.length > this.#buffer.length) this.#collect(chunk.length);
    chunk.copy(this.#buffer, this.#end);
    this.#end += chunk.length;
  }

  /** Returns the next command, or undefined if more input is needed. Throws {@link ProtocolError}. */
  next(): CommandArgs | undefined {
    while (this.#left === 0) {
      if (this.#at === this.#end) return undefined;
      if (this.#buffer[this.#at] !== STAR) return this.#inline();
      const count = this.#number();
      if (count === undefined) return undefined;
      if (count > this.limits.words) throw new ProtocolError('invalid multibulk length');
      if (count > 0) this.#left = count;
      else this.#from = this.#at;
    }
    while (this.#left > 0) if (!this.#word()) return undefined;
    const words = new CommandArgs(this.#buffer, this.#offsets);
    this.#offsets = [];
    this.#from = this.#at;
    return words;
  }

  /** Parses the next argument. Returns false if it is incomplete. */
  #word(): boolean {
    if (this.#length < 0) {
      if (this.#at === this.#end) return false;
      const first = this.#buffer[this.#at]!;
      if (first !== DOLLAR) throw new ProtocolError(`expected '$', got '${String.fromCharCode(first)}'`);
      const length = this.#number();
      if (length === undefined) return false;
      if (length < 0 || length > this.limits.wordBytes) throw new ProtocolError('invalid bulk length');
      if (this.#at - this.#from + length > this.limits.commandBytes) throw new ProtocolError('the command is too long');
      this.#length = length;
    }
    const end = this.#at + this.#length;
    if (end + LINE_BREAK_BYTES > this.#end) return false;
    this.#offsets.push(this.#at, end);
    this.#at = end + LINE_BREAK_BYTES;
    this.#length = -1;
    this.#left -= 1;
    return true;
  }

  /** Parses a length line such as `$12`. Returns undefined if the line is incomplete. */
  #number(): number | undefined {
    const buffer = this.#buffer;
    const start = this.#at + 1;
    const isNegative = start < this.#end && buffer[start] === MINUS;
    let at = isNegative ? start + 1 : start;
    let number = 0;
    for (; at < this.#end && buffer[at] !== CR; at += 1) {
      const digit = buffer[at]! - 0x30;
      if (digit < 0 || digit > 9 || at - start > DIGITS_MAX) throw new ProtocolError('length is not a number');
      number = number * 10 + digit;
    }
    if (at + LINE_BREAK_BYTES > this.#end) return undefined;
    this.#at = at + LINE_BREAK_BYTES;
    return isNegative ? -number : number;
  }

  #inline(): CommandArgs | undefined {
    for (;;) {
      const end = this.#buffer.subarray(0, this.#end).indexOf(LF, this.#at);
      if (end < 0 && this.held <= INLINE_BYTES_MAX) return undefined;
      if (end < 0 || end - this.#at > INLINE_BYTES_MAX) throw new ProtocolError('too big inline request');
      const words = inlineWords(this.#buffer.toString('latin1', this.#at, end));
      if (words === undefined) throw new ProtocolError('unbalanced quotes in request');
      this.#at = end + 1;
      this.#from = this.#at;
      if (words.length > 0) return CommandArgs.of(words);
      if (this.#at === this.#end) return undefined;
      if (this.#buffer[this.#at] === STAR) return this.next();
    }
  }

  /** Copies the remaining input to a new buffer. The old one stays intact, because returned commands refer to it. */
  #collect(more: number): void {
    const { held } = this;
    const room = Buffer.allocUnsafeSlow(Math.max((held + more) * 2, COLLECTED_BYTES_MIN));
    this.#buffer.copy(room, 0, this.#from, this.#end);
    this.#buffer = room;
    this.#end = held;
    this.#isOwn = true;
    this.#moveTo(0);
  }

  /** Adjusts all offsets so that the current command starts at `from`. */
  #moveTo(from: number): void {
    const by = from - this.#from;
    for (let i = 0; i < this.#offsets.length; i += 1) this.#offsets[i]! += by;
    this.#at += by;
    this.#from = from;
  }
}
