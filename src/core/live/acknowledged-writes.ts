/**
 * Records a coordinator's recently acknowledged writes, to measure stale reads. Memory is fixed: each key hashes to a
 * slot that holds its last few writes, and a colliding key takes the slot over.
 */
import type { Micros } from '../register/ballot.js';
import { hashText } from '../util/hash.js';
import type { Version } from '../register/version.js';

export interface AcknowledgedWrite {
  readonly version: Version;
  /** The time of the acknowledgement on the coordinator's clock. */
  readonly at: Micros;
}

const SLOTS = 2 ** 14;
/** Acknowledged writes kept per key. */
export const ACKNOWLEDGED_KEPT = 8;

/** Field offsets of a write in a typed array, which avoids allocating an object for every write. */
const AT = 0;
const TIME = 1;
const SUB = 2;
const INDEX = 3;
const FIELDS = 4;

export class AcknowledgedWrites {
  /** Two words per slot: a second hash of the key, and the key's write count. */
  readonly #slots = new Uint32Array(SLOTS * 2);
  /** One ring buffer of writes per slot. */
  readonly #numbers = new Float64Array(SLOTS * ACKNOWLEDGED_KEPT * FIELDS);
  readonly #incarnations = new Array<string>(SLOTS * ACKNOWLEDGED_KEPT);
  #spacing: Micros = 0;

  /**
   * Sets the round-trip time to the farthest peer. A peer's query arrives half of it after the read began, so the
   * writes kept for a hot key are spaced to reach back that far.
   */
  setRoundTrip(roundTripMs: number): void {
    this.#spacing = (roundTripMs * 1_000) / ACKNOWLEDGED_KEPT;
  }

  add(key: string, version: Version, at: Micros): void {
    const slot = hashText(key) % SLOTS;
    const mark = hashText(key, 1);
    const kept = this.#countAt(slot, mark);
    const replacesNewest =
      kept >= ACKNOWLEDGED_KEPT &&
      Math.abs(this.#timeAt(slot, kept - 1) - this.#timeAt(slot, kept - 2)) < this.#spacing;
    const count = replacesNewest ? kept - 1 : kept;
    this.#slots[slot * 2] = mark;
    this.#slots[slot * 2 + 1] = count + 1;
    const index = (count % ACKNOWLEDGED_KEPT) * SLOTS + slot;
    this.#numbers[index * FIELDS + AT] = at;
    this.#numbers[index * FIELDS + TIME] = version.time;
    this.#numbers[index * FIELDS + SUB] = version.sub;
    this.#numbers[index * FIELDS + INDEX] = version.index;
    this.#incarnations[index] = version.incarnation;
  }

  /** Returns the key's recorded writes, unordered. */
  of(key: string): readonly AcknowledgedWrite[] {
    const slot = hashText(key) % SLOTS;
    const length = Math.min(this.#countAt(slot, hashText(key, 1)), ACKNOWLEDGED_KEPT);
    return Array.from({ length }, (_, i) => {
      const index = i * SLOTS + slot;
      const field = (name: number): number => this.#numbers[index * FIELDS + name]!;
      const incarnation = this.#incarnations[index]!;
      return {
        version: { time: field(TIME), incarnation, sub: field(SUB) >>> 0, index: field(INDEX) | 0 },
        at: field(AT),
      };
    });
  }

  #timeAt(slot: number, index: number): Micros {
    return this.#numbers[((index % ACKNOWLEDGED_KEPT) * SLOTS + slot) * FIELDS + AT]!;
  }

  #countAt(slot: number, mark: number): number {
    return this.#slots[slot * 2] === mark ? this.#slots[slot * 2 + 1]! : 0;
  }
}
