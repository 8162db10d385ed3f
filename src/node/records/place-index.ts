/** Finds the place of a key by its hash, mostly in one line of the processor's cache: open addressing, linear probing. */

const SLOTS_MIN = 16;
/** Whoever makes keys up that all have one hash gets no more of them kept. */
const STEPS_MAX = 256;

export class PlaceIndex {
  /** Two words a slot: the hash, and the place plus one; 0: free. At most half of them are taken. */
  #words = new Int32Array(SLOTS_MIN * 2);
  #count = 0;

  constructor(private readonly isAt: (place: number, key: string) => boolean) {}

  get bytes(): number {
    return this.#words.byteLength;
  }

  /** Negative: the key has none. */
  find(key: string, hash: number): number {
    const words = this.#words;
    const mask = words.length - 1;
    for (let at = (hash << 1) & mask; ; at = (at + 2) & mask) {
      const place = words[at + 1]! - 1;
      if (place < 0 || (words[at] === hash && this.isAt(place, key))) return place;
    }
  }

  /** Of a key that has no place. False: there is no room for it near its hash. */
  add(hash: number, place: number): boolean {
    if (this.#count * 4 >= this.#words.length) this.#grow();
    if (!enter(this.#words, hash, place, STEPS_MAX)) return false;
    this.#count += 1;
    return true;
  }

  /** Those behind it that were passed over move up, so that a search still finds them. */
  remove(hash: number, place: number): void {
    const words = this.#words;
    const mask = words.length - 1;
    let free = (hash << 1) & mask;
    while (words[free + 1] !== place + 1) free = (free + 2) & mask;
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
      if (before[at + 1] !== 0) enter(this.#words, before[at]!, before[at + 1]! - 1, before.length);
  }
}

function enter(words: Int32Array, hash: number, place: number, stepsMax: number): boolean {
  for (let step = 0; step < stepsMax; step += 1) {
    const at = ((hash + step) << 1) & (words.length - 1);
    if (words[at + 1] !== 0) continue;
    words[at] = hash;
    words[at + 1] = place + 1;
    return true;
  }
  return false;
}
