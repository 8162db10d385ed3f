/**
 * Incremental RESP command parser. Commands that arrive in one chunk are parsed without copying. Partial commands
 * accumulate in a buffer that doubles in size, so parsing takes linear time however the input is split.
 */
import { splitInlineCommand } from './inline-command.js';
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
const BUFFER_BYTES_MIN = 16 * 1024;
const EMPTY_BUFFER = Buffer.alloc(0);

export class CommandReader {
  limits: ReaderLimits;
  #buffer: Buffer = EMPTY_BUFFER;
  /** End offset of the received data. */
  #endOffset = 0;
  #readOffset = 0;
  /** Start offset of the command being parsed. */
  #commandStart = 0;
  /** Whether the reader allocated the buffer and may therefore append to it. */
  #ownsBuffer = false;
  #offsets: number[] = [];
  /** Arguments remaining in the current command, or 0 between commands. */
  #remainingArgs = 0;
  /** Length of the next argument, or -1 if its header has not been parsed. */
  #nextArgLength = -1;

  constructor(limits: ReaderLimits) {
    this.limits = limits;
  }

  /** Number of buffered bytes not yet returned as commands. */
  get held(): number {
    return this.#endOffset - this.#commandStart;
  }

  /** Returns the size of the buffer once `more` bytes have been fed, or 0 if they will not be copied. */
  capacityAfter(more: number): number {
    if (this.held === 0) return 0;
    const fits = this.#ownsBuffer && this.#endOffset + more <= this.#buffer.length;
    return fits ? this.#buffer.length : Math.max((this.held + more) * 2, BUFFER_BYTES_MIN);
  }

  /** Adds input. The reader may retain `chunk`, so the caller must not modify it afterwards. */
  feed(chunk: Buffer): void {
    if (this.held === 0) {
      this.#buffer = chunk;
      this.#endOffset = chunk.length;
      this.#ownsBuffer = false;
      this.#rebaseOffsets(0);
      return;
    }
    if (!this.#ownsBuffer || this.#endOffset + chunk.length > this.#buffer.length) this.#growBuffer(chunk.length);
    chunk.copy(this.#buffer, this.#endOffset);
    this.#endOffset += chunk.length;
  }

  /** Returns the next command, or undefined if more input is needed. Throws {@link ProtocolError}. */
  next(): CommandArgs | undefined {
    while (this.#remainingArgs === 0) {
      if (this.#readOffset === this.#endOffset) return undefined;
      if (this.#buffer[this.#readOffset] !== STAR) return this.#parseInlineCommand();
      const count = this.#parseLength();
      if (count === undefined) return undefined;
      if (count > this.limits.words) throw new ProtocolError('invalid multibulk length');
      if (count > 0) this.#remainingArgs = count;
      else this.#commandStart = this.#readOffset;
    }
    while (this.#remainingArgs > 0) if (!this.#parseArgument()) return undefined;
    const words = new CommandArgs(this.#buffer, this.#offsets);
    this.#offsets = [];
    this.#commandStart = this.#readOffset;
    // An idle connection must not retain the buffer of its last command.
    if (this.held === 0) this.feed(EMPTY_BUFFER);
    return words;
  }

  /** Parses the next argument. Returns false if it is incomplete. */
  #parseArgument(): boolean {
    if (this.#nextArgLength < 0) {
      if (this.#readOffset === this.#endOffset) return false;
      const first = this.#buffer[this.#readOffset]!;
      if (first !== DOLLAR) throw new ProtocolError(`expected '$', got '${String.fromCharCode(first)}'`);
      const length = this.#parseLength();
      if (length === undefined) return false;
      if (length < 0 || length > this.limits.wordBytes) throw new ProtocolError('invalid bulk length');
      if (this.#readOffset - this.#commandStart + length > this.limits.commandBytes)
        throw new ProtocolError('the command is too long');
      this.#nextArgLength = length;
    }
    const end = this.#readOffset + this.#nextArgLength;
    if (end + LINE_BREAK_BYTES > this.#endOffset) return false;
    this.#offsets.push(this.#readOffset, end);
    this.#readOffset = end + LINE_BREAK_BYTES;
    this.#nextArgLength = -1;
    this.#remainingArgs -= 1;
    return true;
  }

  /** Parses a length line such as `$12`. Returns undefined if the line is incomplete. */
  #parseLength(): number | undefined {
    const buffer = this.#buffer;
    const start = this.#readOffset + 1;
    const isNegative = start < this.#endOffset && buffer[start] === MINUS;
    let at = isNegative ? start + 1 : start;
    let number = 0;
    for (; at < this.#endOffset && buffer[at] !== CR; at += 1) {
      const digit = buffer[at]! - 0x30;
      if (digit < 0 || digit > 9 || at - start > DIGITS_MAX) throw new ProtocolError('length is not a number');
      number = number * 10 + digit;
    }
    if (at + LINE_BREAK_BYTES > this.#endOffset) return undefined;
    this.#readOffset = at + LINE_BREAK_BYTES;
    return isNegative ? -number : number;
  }

  #parseInlineCommand(): CommandArgs | undefined {
    for (;;) {
      const end = this.#buffer.subarray(0, this.#endOffset).indexOf(LF, this.#readOffset);
      if (end < 0 && this.held <= INLINE_BYTES_MAX) return undefined;
      if (end < 0 || end - this.#readOffset > INLINE_BYTES_MAX) throw new ProtocolError('too big inline request');
      const words = splitInlineCommand(this.#buffer.toString('latin1', this.#readOffset, end));
      if (words === undefined) throw new ProtocolError('unbalanced quotes in request');
      this.#readOffset = end + 1;
      this.#commandStart = this.#readOffset;
      if (words.length > 0) return CommandArgs.of(words);
      if (this.#readOffset === this.#endOffset) return undefined;
      if (this.#buffer[this.#readOffset] === STAR) return this.next();
    }
  }

  /** Copies the remaining input to a new buffer. The old one stays intact, because returned commands refer to it. */
  #growBuffer(more: number): void {
    const { held } = this;
    const room = Buffer.allocUnsafeSlow(this.capacityAfter(more));
    this.#buffer.copy(room, 0, this.#commandStart, this.#endOffset);
    this.#buffer = room;
    this.#endOffset = held;
    this.#ownsBuffer = true;
    this.#rebaseOffsets(0);
  }

  /** Adjusts all offsets so that the current command starts at `from`. */
  #rebaseOffsets(from: number): void {
    const by = from - this.#commandStart;
    for (let i = 0; i < this.#offsets.length; i += 1) this.#offsets[i]! += by;
    this.#readOffset += by;
    this.#commandStart = from;
  }
}
