/**
 * Remembers which keys changed last in each Merkle leaf, by hash, in a fixed 1 MB. A leaf that differs between two
 * replicas usually differs in these keys, so a comparison reads them first. The digests verify the guess.
 */
import { leafAt, leafHashOf, LEAVES } from './merkle-tree.js';

/** Keys remembered per leaf. */
export const RECENT_DEPTH_MAX = 8;

/** Returns the hash by which a changed key is remembered. Its upper 16 bits are the leaf; the rest is never zero. */
export function changeHashOf(key: string): number {
  return (leafHashOf(key) | 1) >>> 0;
}

export class RecentChanges {
  /** For each leaf, the lower 16 bits of its hashes, newest first. Zero marks an unused slot. */
  readonly #slots = new Uint16Array(LEAVES * RECENT_DEPTH_MAX);

  add(key: string): void {
    const hash = changeHashOf(key);
    const [first, added] = [leafAt(hash) * RECENT_DEPTH_MAX, hash & 0xffff];
    let moving = added;
    for (let at = first; at < first + RECENT_DEPTH_MAX; at += 1) {
      const displaced = this.#slots[at]!;
      this.#slots[at] = moving;
      if (displaced === added || displaced === 0) return;
      moving = displaced;
    }
  }

  /** Returns the hashes of the `depth` keys that changed last in each of these leaves. */
  hashesOf(leaves: readonly number[], depth: number): number[] {
    const hashes: number[] = [];
    for (const leaf of leaves)
      for (const lower of this.#slots.subarray(leaf * RECENT_DEPTH_MAX, leaf * RECENT_DEPTH_MAX + depth))
        if (lower !== 0) hashes.push(leaf * 0x1_0000 + lower);
    return hashes;
  }
}
