/** A command's name and arguments, decoded on demand from the receive buffer. */
export class CommandArgs {
  readonly #bytes: Buffer;
  /** Start and end offsets of the arguments, as consecutive pairs. */
  readonly #offsets: readonly number[];

  constructor(bytes: Buffer, offsets: readonly number[]) {
    this.#bytes = bytes;
    this.#offsets = offsets;
  }

  /** Builds a command from separate arguments, for inline commands and tests. */
  static of(words: readonly (string | Uint8Array)[]): CommandArgs {
    const parts = words.map((word) => Buffer.from(word));
    const offsets: number[] = [];
    let at = 0;
    for (const { length } of parts) {
      offsets.push(at, at + length);
      at += length;
    }
    return new CommandArgs(Buffer.concat(parts), offsets);
  }

  get count(): number {
    return this.#offsets.length / 2;
  }

  /** Total length of the arguments and the framing between them. */
  get bytesInAll(): number {
    return this.#offsets.at(-1)! - this.#offsets[0]!;
  }

  /** Whether the argument at `index` equals `word` byte for byte. */
  is(index: number, word: Uint8Array): boolean {
    const from = this.#offsets[index * 2]!;
    if (this.#offsets[index * 2 + 1]! - from !== word.length) return false;
    for (let i = 0; i < word.length; i += 1) if (this.#bytes[from + i] !== word[i]) return false;
    return true;
  }

  /** Returns a view into the receive buffer. Copy it before storing it. */
  bytes(index: number): Buffer {
    return this.#bytes.subarray(this.#offsets[index * 2], this.#offsets[index * 2 + 1]);
  }

  /** Decodes an argument as UTF-8, replacing invalid bytes with U+FFFD. */
  text(index: number): string {
    return this.#bytes.toString('utf8', this.#offsets[index * 2], this.#offsets[index * 2 + 1]);
  }

  /** Returns an argument in upper case, for case-insensitive command and option names. */
  name(index: number): string {
    return this.#bytes.toString('latin1', this.#offsets[index * 2], this.#offsets[index * 2 + 1]).toUpperCase();
  }
}
