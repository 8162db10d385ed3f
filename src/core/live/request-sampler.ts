import { COUNTERFACTUALS_PER_SECOND_MAX, REPLICAS_DEFAULT } from '../defaults.js';

/** Returns the per-node sampling cap. It shrinks as the cluster grows, because the nodes' samples are combined. */
export function samplesPerSecond(nodes: number): number {
  return Math.ceil(COUNTERFACTUALS_PER_SECOND_MAX * Math.min(1, REPLICAS_DEFAULT / nodes));
}

/**
 * Samples requests uniformly at random, up to a cap per second. The gap to the next sample is drawn from a geometric
 * distribution, so an unsampled request needs no random number.
 */
export class RequestSampler {
  #requestsUntilSample: number;
  #samplesLeftThisSecond: number;
  #requestsThisSecond = 0;
  /** Lower than `share` under load. Otherwise the first requests of each second would use up the cap. */
  #probability: number;

  constructor(
    /** The fraction of requests to sample, from 0 to 1. */
    readonly share: number,
    private readonly perSecondMax: () => number,
    /** Returns random numbers in [0, 1). */
    private readonly unit: () => number,
  ) {
    this.#probability = share;
    this.#requestsUntilSample = share > 0 ? this.#drawGapToNextSample() : Infinity;
    this.#samplesLeftThisSecond = perSecondMax();
  }

  /** Returns whether to sample this request. Call once per request. */
  takes(): boolean {
    this.#requestsThisSecond += 1;
    this.#requestsUntilSample -= 1;
    if (this.#requestsUntilSample > 0) return false;
    this.#requestsUntilSample = this.#drawGapToNextSample();
    if (this.#samplesLeftThisSecond === 0) return false;
    this.#samplesLeftThisSecond -= 1;
    return true;
  }

  /** Resets the number of requests that may still be sampled. Call once per second. */
  second(): void {
    this.#samplesLeftThisSecond = this.perSecondMax();
    const probability = Math.min(this.share, this.#samplesLeftThisSecond / Math.max(1, this.#requestsThisSecond));
    this.#requestsThisSecond = 0;
    if (probability === this.#probability) return;
    this.#probability = probability;
    this.#requestsUntilSample = this.#drawGapToNextSample();
  }

  #drawGapToNextSample(): number {
    return this.#probability >= 1 ? 1 : Math.floor(Math.log(1 - this.unit()) / Math.log(1 - this.#probability)) + 1;
  }
}
