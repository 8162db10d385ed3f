/** Names and counts a benchmark's keys, both preloaded and inserted. Each value size has its own key space. */
export class KeySpace {
  readonly #names: string[] = [];
  readonly #prefix: string;
  #next: number;
  /** Every key below this index has a value. */
  #count: number;
  /** Indexes of inserts that completed before an earlier insert. */
  readonly #early = new Set<number>();

  /** Starts with `count` deterministic keys. Key spaces with different prefixes are disjoint. */
  constructor(count: number, valueBytes: number, firstLetters = 'user') {
    this.#prefix = `${firstLetters}-${valueBytes}-`;
    this.#next = count;
    this.#count = count;
  }

  /** Number of contiguous keys, from index 0, that have a value. */
  get count(): number {
    return this.#count;
  }

  name(index: number): string {
    return (this.#names[index] ??= this.#prefix + String(index).padStart(8, '0'));
  }

  /** Reserves the next unused key index. */
  take(): number {
    this.#next += 1;
    return this.#next - 1;
  }

  /**
   * Records a completed insert. As in YCSB, other operations may use the new key only after all earlier inserts have
   * completed.
   */
  stored(index: number): void {
    this.#early.add(index);
    while (this.#early.delete(this.#count)) this.#count += 1;
  }
}
