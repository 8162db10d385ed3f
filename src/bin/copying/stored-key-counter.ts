/** Counts the keys that a copy stores, and how many of them already had a value. */
import type { MutateResult } from '../../index.js';

export class StoredKeyCounter {
  count = 0;
  /** Null if the destination applied a write without reading the old value. */
  replaced: number | null = 0;

  add({ existed }: Pick<MutateResult, 'existed'>): void {
    this.count += 1;
    this.replaced = existed === undefined || this.replaced === null ? null : this.replaced + Number(existed);
  }

  describe(): string {
    return `stored ${this.count} (${this.replaced ?? 'an unknown number'} replaced)`;
  }
}
