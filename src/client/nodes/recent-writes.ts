/** A fixed-size, approximate set of the keys that this client wrote recently. Hash collisions cause false positives. */
import { READ_BACK_MS } from '../../core/defaults.js';
import { hashText } from '../../core/util/hash.js';

const SLOTS = 16_384;

export class RecentWrites {
  /** The expiry time of each hash slot. Allocated on the first write. */
  #untilMs: Float64Array | undefined;
  #lastUntilMs = -Infinity;

  add(key: string, nowMs: number): void {
    this.#untilMs ??= new Float64Array(SLOTS);
    this.#untilMs[hashText(key) % SLOTS] = this.#lastUntilMs = nowMs + READ_BACK_MS;
  }

  /** Returns whether the key may have been written recently. There are no false negatives. */
  has(key: string, nowMs: number): boolean {
    return nowMs < this.#lastUntilMs && nowMs < this.#untilMs![hashText(key) % SLOTS]!;
  }
}
