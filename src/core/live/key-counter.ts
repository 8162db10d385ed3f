/**
 * Counts a node's application keys that have a value, from one scan of the store and the writes that run alongside it.
 */
import { isReservedKey } from '../idempotency/idempotency-record.js';
import { compareKeys } from '../scan/key-range.js';

export class KeyCounter {
  #count = 0;
  /** The last key scanned so far; null once the scan is complete. */
  #lastScannedKey: string | null = '';
  /** Keys that were written before the scan reached them. The scan skips these. */
  readonly #keysWrittenBeforeScan = new Set<string>();

  /** Undefined until the scan is complete. */
  get count(): number | undefined {
    return this.#lastScannedKey === null ? this.#count : undefined;
  }

  wrote(key: string, hadValue: boolean, hasValue: boolean): void {
    if (hadValue === hasValue || isReservedKey(key)) return;
    const isEarly =
      this.#lastScannedKey !== null &&
      compareKeys(key, this.#lastScannedKey) > 0 &&
      !this.#keysWrittenBeforeScan.has(key);
    if (isEarly) this.#keysWrittenBeforeScan.add(key);
    if (hasValue) this.#count += 1;
    else if (!isEarly) this.#count -= 1;
  }

  /** Adds a key from the scan. Keys must arrive in store order. */
  scanned(key: string, hasValue: boolean): void {
    this.#lastScannedKey = key;
    if (!this.#keysWrittenBeforeScan.delete(key) && hasValue && !isReservedKey(key)) this.#count += 1;
  }

  /** Sets a saved count, which replaces the scan. */
  restore(count: number): void {
    this.#count = count;
    this.scanEnded();
  }

  scanEnded(): void {
    this.#lastScannedKey = null;
    this.#keysWrittenBeforeScan.clear();
  }
}
