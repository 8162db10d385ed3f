/** Which keys this client has written lately, in memory of a fixed size: keys that share a slot pass for each other. */
import { READ_BACK_MS } from '../../core/defaults.js';
import { hashText } from '../../core/hash.js';

const SLOTS = 16_384;

export class RecentWrites {
  /** Until when the keys of each slot count as written lately; a client that never writes has none. */
  #untilMs: Float64Array | undefined;
  #lastUntilMs = -Infinity;

  add(key: string, nowMs: number): void {
    this.#untilMs ??= new Float64Array(SLOTS);
    this.#untilMs[hashText(key) % SLOTS] = this.#lastUntilMs = nowMs + READ_BACK_MS;
  }

  /** Never false of a key that was. */
  has(key: string, nowMs: number): boolean {
    return nowMs < this.#lastUntilMs && nowMs < this.#untilMs![hashText(key) % SLOTS]!;
  }
}
