/** Counts a node's application keys that have a value, from one scan of the store and the writes that run alongside it. */
import { isReserved } from '../idempotency/idempotency-record.js';
import { compareKeys } from '../scan/key-range.js';

export class KeyCounter {
  #count = 0;
  /** The last key scanned so far; null once the scan is complete. */
  #scanned: string | null = '';
  /** Keys that were written before the scan reached them. The scan skips these. */
  readonly #early = new Set<string>();

  /** Undefined until the scan is complete. */
  get count(): number | undefined {
    return this.#scanned === null ? this.#count : undefined;
  }

  wrote(key: string, hadValue: boolean, hasValue: boolean): void {
    if (hadValue === hasValue || isReserved(key)) return;
    const isEarly = this.#scanned !== null && compareKeys(key, this.#scanned) > 0 && !this.#early.has(key);
    if (isEarly) this.#early.add(key);
    if (hasValue) this.#count += 1;
    else if (!isEarly) this.#count -= 1;
  }

  /** Adds a key from the scan. Keys must arrive in store order. */
  scanned(key: string, hasValue: boolean): void {
    this.#scanned = key;
    if (!this.#early.delete(key) && hasValue && !isReserved(key)) this.#count += 1;
  }

  /** Sets a saved count, which replaces the scan. */
  restore(count: number): void {
    this.#count = count;
    this.scanEnded();
  }

  scanEnded(): void {
    this.#scanned = null;
    this.#early.clear();
  }
}
