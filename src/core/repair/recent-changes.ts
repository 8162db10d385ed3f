/**
 * Remembers which keys changed last in each Merkle leaf, by hash, in a fixed 1 MB. A leaf that differs between two
 * replicas usually differs in these keys, so a comparison reads them first. The digests verify the guess.
 */
import { leafOfHash, leafHashOf, LEAF_COUNT } from './merkle-tree.js';

/** Keys remembered per leaf. */
export const RECENT_KEYS_PER_LEAF = 8;

/** Returns the hash by which a changed key is remembered. Its upper 16 bits are the leaf; the rest is never zero. */
export function changeHashOf(key: string): number {
  return (leafHashOf(key) | 1) >>> 0;
}

export class RecentChanges {
  /** For each leaf, the lower 16 bits of its hashes, newest first. Zero marks an unused slot. */
  readonly #recentHashes = new Uint16Array(LEAF_COUNT * RECENT_KEYS_PER_LEAF);

  add(key: string): void {
    const hash = changeHashOf(key);
    const [first, added] = [leafOfHash(hash) * RECENT_KEYS_PER_LEAF, hash & 0xffff];
    let moving = added;
    for (let at = first; at < first + RECENT_KEYS_PER_LEAF; at += 1) {
      const displaced = this.#recentHashes[at]!;
      this.#recentHashes[at] = moving;
      if (displaced === added || displaced === 0) return;
      moving = displaced;
    }
  }

  /** Returns the hashes of the `depth` keys that changed last in each of these leaves. */
  hashesOf(leaves: readonly number[], depth: number): number[] {
    const hashes: number[] = [];
    for (const leaf of leaves)
      for (const lower of this.#recentHashes.subarray(leaf * RECENT_KEYS_PER_LEAF, leaf * RECENT_KEYS_PER_LEAF + depth))
        if (lower !== 0) hashes.push(leaf * 0x1_0000 + lower);
    return hashes;
  }
}
