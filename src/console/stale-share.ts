/** Estimates the share of stale reads from the nodes' samples, with a confidence interval. */

/** The reads that one node served, and the result of sampling them. */
export interface Stratum {
  readonly served: number;
  readonly sampled: number;
  readonly stale: number;
  /** Sampled reads that may have been stale, because a replica did not reply. */
  readonly unverified: number;
}

export interface StaleShare {
  readonly sampled: number;
  /** The share of reads that are known to be stale. */
  readonly share: number;
  readonly unverifiedShare: number;
  /** The 95 % confidence interval. `high` counts unverified reads as stale. */
  readonly low: number;
  readonly high: number;
}

const Z_95 = 1.96;

/**
 * Weights each node by the reads that it served. Sampling is capped per node, so a plain sum would underrate a busy
 * zone. Returns undefined if no read was sampled.
 */
export function estimateStaleShare(all: readonly Stratum[]): StaleShare | undefined {
  const strata = all.filter(({ sampled }) => sampled > 0);
  if (strata.length === 0) return undefined;
  const sum = (of: (stratum: Stratum) => number): number => strata.reduce((total, one) => total + of(one), 0);
  const weight = ({ served, sampled }: Stratum): number => Math.max(served, sampled);
  const total = sum(weight);
  const share = sum((one) => (weight(one) * one.stale) / one.sampled) / total;
  const unverifiedShare = sum((one) => (weight(one) * one.unverified) / one.sampled) / total;
  // Kish's effective sample size: unequal weights make a sample less informative.
  const size = total ** 2 / sum((one) => weight(one) ** 2 / one.sampled);
  return {
    sampled: sum(({ sampled }) => sampled),
    share,
    unverifiedShare,
    low: wilsonBound(share, size, -Z_95),
    high: wilsonBound(Math.min(1, share + unverifiedShare), size, Z_95),
  };
}

/** Returns one end of the Wilson score interval, which stays useful for small samples and shares near 0. */
function wilsonBound(share: number, size: number, z: number): number {
  const spread = z * Math.sqrt((share * (1 - share)) / size + (z / (2 * size)) ** 2);
  return Math.min(1, Math.max(0, (share + z ** 2 / (2 * size) + spread) / (1 + z ** 2 / size)));
}
