/** Load balancing strategies that pick one of several nodes. */
import type { Random } from '../../ports/random.js';

export interface Scored {
  /** Returns the candidate's load. Lower is better. */
  score(nowMs: number): number;
}

export interface Picker {
  /** Returns one of the candidates, or undefined if the list is empty. */
  pick<T extends Scored>(candidates: readonly T[], nowMs: number): T | undefined;
}

/**
 * Picks the less loaded of two random candidates (Mitzenmacher, "The power of two choices in randomized load
 * balancing", 2001). This balances almost as well as picking the least loaded, but does not send all clients to the
 * same node.
 *
 * @example
 * const picker = new PowerOfTwo({ unit: Math.random });
 * const node = picker.pick(nodes, performance.now());
 */
export class PowerOfTwo implements Picker {
  readonly #random: Pick<Random, 'unit'>;

  constructor(random: Pick<Random, 'unit'>) {
    this.#random = random;
  }

  pick<T extends Scored>(candidates: readonly T[], nowMs: number): T | undefined {
    const count = candidates.length;
    if (count < 2) return candidates[0];
    const one = Math.floor(this.#random.unit() * count);
    // Choose the second candidate uniformly from the remaining ones.
    const step = 1 + Math.floor(this.#random.unit() * (count - 1));
    const a = candidates[one]!;
    const b = candidates[(one + step) % count]!;
    return b.score(nowMs) < a.score(nowMs) ? b : a;
  }
}

/**
 * Picks the candidates in turn and ignores their scores.
 *
 * @example
 * const node = new RoundRobin().pick(nodes);
 */
export class RoundRobin implements Picker {
  #next = 0;

  pick<T extends Scored>(candidates: readonly T[]): T | undefined {
    if (candidates.length === 0) return undefined;
    const picked = candidates[this.#next % candidates.length];
    this.#next = (this.#next + 1) % Number.MAX_SAFE_INTEGER;
    return picked;
  }
}
