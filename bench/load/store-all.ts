/** Preloads every key of a key space, in batches small enough for every compared store. */
import type { KeySpace } from './key-space.js';

const AT_ONCE = 256;

export async function storeAll(space: KeySpace, put: (key: string) => Promise<unknown>): Promise<void> {
  for (let first = 0; first < space.count; first += AT_ONCE) {
    const count = Math.min(AT_ONCE, space.count - first);
    await Promise.all(Array.from({ length: count }, (_, at) => put(space.name(first + at))));
  }
}
