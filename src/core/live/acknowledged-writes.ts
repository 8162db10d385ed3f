/**
 * The writes that one coordinator acknowledged lately, and when: what staleness is measured by. The memory is fixed:
 * keys share slots by their hash, the last one to be written has it, and of each key the last few writes are known.
 */
import type { Micros } from '../register/ballot.js';
import { hashText } from '../hash.js';
import type { Version } from '../register/version.js';

export interface AcknowledgedWrite {
  readonly version: Version;
  /** When it was acknowledged, by the coordinator's clock. */
  readonly at: Micros;
}

const SLOTS = 2 ** 14;
/** Acknowledged writes that are remembered of one key. */
export const ACKNOWLEDGED_KEPT = 8;

/** A write as numbers: when, and its version. No object is kept of it, since every write comes here. */
const AT = 0;
const TIME = 1;
const SUB = 2;
const INDEX = 3;
const FIELDS = 4;

export class AcknowledgedWrites {
  /** Two words a slot: a second hash of its key, and how many writes that key has had there. */
  readonly #slots = new Uint32Array(SLOTS * 2);
  /** A ring for each slot, in which the oldest is replaced. */
  readonly #numbers = new Float64Array(SLOTS * ACKNOWLEDGED_KEPT * FIELDS);
  readonly #incarnations = new Array<string>(SLOTS * ACKNOWLEDGED_KEPT);

  add(key: string, version: Version, at: Micros): void {
    const slot = hashText(key) % SLOTS;
    const mark = hashText(key, 1);
    const count = this.#countAt(slot, mark);
    this.#slots[slot * 2] = mark;
    this.#slots[slot * 2 + 1] = count + 1;
    const place = (count % ACKNOWLEDGED_KEPT) * SLOTS + slot;
    this.#numbers[place * FIELDS + AT] = at;
    this.#numbers[place * FIELDS + TIME] = version.time;
    this.#numbers[place * FIELDS + SUB] = version.sub;
    this.#numbers[place * FIELDS + INDEX] = version.index;
    this.#incarnations[place] = version.incarnation;
  }

  /** What is remembered of a key's writes, in no order. */
  of(key: string): readonly AcknowledgedWrite[] {
    const slot = hashText(key) % SLOTS;
    const length = Math.min(this.#countAt(slot, hashText(key, 1)), ACKNOWLEDGED_KEPT);
    return Array.from({ length }, (_, i) => {
      const place = i * SLOTS + slot;
      const field = (name: number): number => this.#numbers[place * FIELDS + name]!;
      const incarnation = this.#incarnations[place]!;
      return {
        version: { time: field(TIME), incarnation, sub: field(SUB) >>> 0, index: field(INDEX) | 0 },
        at: field(AT),
      };
    });
  }

  #countAt(slot: number, mark: number): number {
    return this.#slots[slot * 2] === mark ? this.#slots[slot * 2 + 1]! : 0;
  }
}
