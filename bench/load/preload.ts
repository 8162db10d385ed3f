/** Preloads every key of a key space, in batches small enough for every compared store. */
import type { KeySpace } from './key-space.js';

const BATCH_SIZE = 256;

export async function preload(space: KeySpace, put: (key: string) => Promise<unknown>): Promise<void> {
  for (let first = 0; first < space.count; first += BATCH_SIZE) {
    const count = Math.min(BATCH_SIZE, space.count - first);
    await Promise.all(Array.from({ length: count }, (_, at) => put(space.name(first + at))));
  }
}
