/**
 * A replica that does not reply to a sampled read may hold a newer write. Such a read can still be proven stale, but
 * never fresh, so the share of stale reads is unknown.
 */
import type { ReadObservation } from './counterfactual-read.js';
import type { Counterfactual, CounterfactualReads, LiveSample } from './live-sample.js';

export type Freshness = 'fresh' | 'stale' | 'unverified';

type SampledReadStats = Pick<LiveSample, 'counterfactual' | 'staleness'>;

export function hasAllReplies({ levels }: ReadObservation): boolean {
  return levels.ALL !== undefined;
}

export function freshnessOf(isStale: boolean, observation: ReadObservation): Freshness {
  if (isStale) return 'stale';
  return hasAllReplies(observation) ? 'fresh' : 'unverified';
}

/** Returns the number of sampled reads to which at least one replica did not reply. */
export function incompleteReads({ levels }: Counterfactual): number {
  const all = levels.find(({ level }) => level === 'ALL')?.reads;
  return all === undefined ? 0 : all.asked - all.answered;
}

export function reachesAllPeers({ links }: LiveSample): boolean {
  return links.every(({ state }) => state === 'alive');
}

/**
 * Removes the stale shares and predictions that missing replies leave unknown. The counts stay.
 *
 * @param isConnected - false if a node is unreachable now, which samples from before the failure do not show
 */
export function omitUnknownStaleRates(
  { counterfactual, staleness }: SampledReadStats,
  isConnected = true,
): SampledReadStats {
  if (isConnected && incompleteReads(counterfactual) === 0) return { counterfactual, staleness };
  const masked = <T extends { readonly reads: CounterfactualReads }>(one: T): T =>
    one.reads.stale === one.reads.answered ? one : { ...one, reads: { ...one.reads, staleShare: undefined } };
  return {
    counterfactual: {
      ...counterfactual,
      levels: counterfactual.levels.map(masked),
      replicas: counterfactual.replicas.map(masked),
    },
    staleness: staleness.map(({ level }) => ({ level, reads: 0 })),
  };
}
