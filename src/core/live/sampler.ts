import { COUNTERFACTUALS_PER_SECOND_MAX, REPLICAS_DEFAULT } from '../defaults.js';

/** Returns the per-node sampling cap. It shrinks as the cluster grows, because the nodes' samples are combined. */
export function samplesPerSecond(nodes: number): number {
  return Math.ceil(COUNTERFACTUALS_PER_SECOND_MAX * Math.min(1, REPLICAS_DEFAULT / nodes));
}

/**
 * Samples requests uniformly at random, up to a cap per second. The gap to the next sample is drawn from a geometric
 * distribution, so an unsampled request costs one subtraction.
 */
export class Sampler {
  #left: number;
  #allowed: number;

  constructor(
    /** The fraction of requests to sample, from 0 to 1. */
    readonly share: number,
    private readonly perSecondMax: () => number,
    /** Returns random numbers in [0, 1). */
    private readonly unit: () => number,
  ) {
    this.#left = share > 0 ? this.#distance() : Infinity;
    this.#allowed = perSecondMax();
  }

  /** Returns whether to sample this request. Call once per request. */
  takes(): boolean {
    this.#left -= 1;
    if (this.#left > 0) return false;
    this.#left = this.#distance();
    if (this.#allowed === 0) return false;
    this.#allowed -= 1;
    return true;
  }

  /** Resets the number of requests that may still be sampled. Call once per second. */
  second(): void {
    this.#allowed = this.perSecondMax();
  }

  #distance(): number {
    return this.share >= 1 ? 1 : Math.floor(Math.log(1 - this.unit()) / Math.log(1 - this.share)) + 1;
  }
}
