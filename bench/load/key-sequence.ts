/** Precomputes the key sequence, so that random number generation is not part of the measurement. */
import type { KeySpace } from './key-space.js';
import { SeededRandom } from '../../chaos/measure/seeded-random.js';
import { ScrambledZipfian, Zipfian } from './zipfian.js';

/** `latest` is YCSB's skewed-latest distribution, in which the newest keys are the most popular. */
export const DISTRIBUTIONS = ['uniform', 'zipfian', 'latest'] as const;
export type Distribution = (typeof DISTRIBUTIONS)[number];

/** Length of the repeating key sequence: enough for several seconds of the fastest workload. */
const PICKS = 2 ** 20;

export class KeySequence {
  readonly #picks: Uint32Array;
  readonly #fromNewest: boolean;
  #next = 0;

  constructor(
    readonly space: KeySpace,
    distribution: Distribution,
    seed: number,
  ) {
    this.#picks = drawn(space.count, distribution, new SeededRandom(seed));
    this.#fromNewest = distribution === 'latest';
  }

  next(): string {
    return this.space.name(this.nextIndex());
  }

  nextIndex(): number {
    const at = this.#next;
    this.#next = at + 1 === PICKS ? 0 : at + 1;
    const pick = this.#picks[at]!;
    return this.#fromNewest ? this.space.count - 1 - pick : pick;
  }
}

function drawn(items: number, distribution: Distribution, random: SeededRandom): Uint32Array {
  const picks = new Uint32Array(PICKS);
  const next = drawing(items, distribution, random);
  for (let i = 0; i < PICKS; i += 1) picks[i] = next();
  return picks;
}

function drawing(items: number, distribution: Distribution, random: SeededRandom): () => number {
  if (distribution === 'uniform') return () => random.below(items);
  const zipfian = distribution === 'latest' ? new Zipfian(items, random) : new ScrambledZipfian(items, random);
  return () => zipfian.next();
}
