/** Hash table from keys to entry offsets. It uses linear probing, so most lookups touch one CPU cache line. */

const SLOTS_MIN = 16;
/** Maximum probes per insert, which bounds the cost of a hash-flooding attack. */
const PROBES_MAX = 256;

export class OffsetIndex {
  /** Two words per slot: the hash, and the offset plus one (0 marks a free slot). The load factor is at most 0.5. */
  #words = new Int32Array(SLOTS_MIN * 2);
  #count = 0;

  constructor(private readonly isAt: (offset: number, key: string) => boolean) {}

  get bytes(): number {
    return this.#words.byteLength;
  }

  /** Returns the key's offset, or -1 if the key is absent. */
  find(key: string, hash: number): number {
    const words = this.#words;
    const mask = words.length - 1;
    for (let at = (hash << 1) & mask; ; at = (at + 2) & mask) {
      const offset = words[at + 1]! - 1;
      if (offset < 0 || (words[at] === hash && this.isAt(offset, key))) return offset;
    }
  }

  /** Adds the offset of a key that is not in the table. Returns false if the probe limit is reached. */
  add(hash: number, offset: number): boolean {
    if (this.#count * 4 >= this.#words.length) this.#grow();
    if (!insertEntry(this.#words, hash, offset, PROBES_MAX)) return false;
    this.#count += 1;
    return true;
  }

  /** Removes an entry and shifts later entries of the probe sequence back, so that lookups still find them. */
  remove(hash: number, offset: number): void {
    const words = this.#words;
    const mask = words.length - 1;
    let free = (hash << 1) & mask;
    while (words[free + 1] !== offset + 1) free = (free + 2) & mask;
    for (let next = (free + 2) & mask; words[next + 1] !== 0; next = (next + 2) & mask) {
      if (((next - (words[next]! << 1)) & mask) < ((next - free) & mask)) continue;
      words[free] = words[next]!;
      words[free + 1] = words[next + 1]!;
      free = next;
    }
    words[free + 1] = 0;
    this.#count -= 1;
  }

  #grow(): void {
    const before = this.#words;
    this.#words = new Int32Array(before.length * 2);
    for (let at = 0; at < before.length; at += 2)
      if (before[at + 1] !== 0) insertEntry(this.#words, before[at]!, before[at + 1]! - 1, before.length);
  }
}

function insertEntry(words: Int32Array, hash: number, offset: number, stepsMax: number): boolean {
  for (let step = 0; step < stepsMax; step += 1) {
    const at = ((hash + step) << 1) & (words.length - 1);
    if (words[at + 1] !== 0) continue;
    words[at] = hash;
    words[at + 1] = offset + 1;
    return true;
  }
  return false;
}
