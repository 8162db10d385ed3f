/** The node options that a simulation can vary, apart from sizes. */
import { COUNTERFACTUAL_SHARE, SCRUB_PERIOD_MS } from '../../../src/core/defaults.js';

export interface NodeSettings {
  /** Whether replicas forward writes (rule 25). Otherwise each coordinates what it receives, and they compete. */
  readonly forwardsWrites: boolean;
  /** Whether nodes claim keys (rule 27). Otherwise they prepare, as they do with another number of replicas. */
  readonly makesClaims: boolean;
  /** Whether the nodes ignore each other's clocks, which leaves future ballots. */
  readonly trustsOwnClock: boolean;
  /** Whether the votes in heartbeats are replaced, so that nodes set healthy ones aside, and disagree on which. */
  readonly forgesVotes: boolean;
  /** The lengths of a key's window and history (rule 14), or undefined for those of a real node. */
  readonly windowSize: number | undefined;
  readonly historyEntriesMax: number | undefined;
  /** The fraction of requests that nodes sample for their statistics. */
  readonly counterfactualShare: number;
  /** The time between background scrubs, or undefined for none. */
  readonly scrubPeriodMs: number | undefined;
}

/** What src/bin/node-process gives a real node. */
export const PRODUCTION_SETTINGS: NodeSettings = {
  forwardsWrites: true,
  makesClaims: true,
  trustsOwnClock: false,
  forgesVotes: false,
  windowSize: undefined,
  historyEntriesMax: undefined,
  counterfactualShare: COUNTERFACTUAL_SHARE,
  scrubPeriodMs: SCRUB_PERIOD_MS,
};

/**
 * The base for scripts and pinned seeds, which need an exact order of events. The node that receives a write
 * coordinates it, and neither sampling nor scrubbing draws random numbers or adds work.
 */
export const PINNED_SETTINGS: NodeSettings = {
  forwardsWrites: false,
  makesClaims: false,
  trustsOwnClock: false,
  forgesVotes: false,
  windowSize: undefined,
  historyEntriesMax: undefined,
  counterfactualShare: 0,
  scrubPeriodMs: undefined,
};

/** Replaces every setting that the plan's seed has drawn, so that new odds cannot change the run. */
export function withPinnedSettings<P extends NodeSettings>(plan: P, settings: Partial<NodeSettings> = {}): P {
  return { ...plan, ...PINNED_SETTINGS, ...settings };
}
