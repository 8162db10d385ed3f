/**
 * What a node says of itself, once. From this are made the reply of Admin.Status, what /readyz and /metrics answer, and
 * the samples that watchers are told; what has the same name there has the same meaning.
 */
import type { ErrorCode } from '../errors.js';
import type { Level } from '../level.js';
import type { Liveness } from '../peers/peer-liveness.js';
import type { Layout } from '../members/layout.js';
import type { Standing } from '../members/standing.js';
import type { OperationKind } from '../receipt.js';
import type { CounterfactualTally } from './counterfactual-tally.js';
import type { LiveLink, LivePolicy, LiveRepair, StalenessEstimate } from './live-sample.js';

/** How a node stands now, and what its repair has done since the start. */
export interface NodeState {
  /** Whether it serves requests: it takes part, reaches a majority of the nodes and is not stopping. */
  readonly ready: boolean;
  readonly standing: Standing;
  readonly members: MemberStats;
  readonly inFlightRequests: number;
  readonly stand: Omit<LivePolicy, 'defaultLevel'>;
  readonly peers: readonly PeerStats[];
  readonly repair: RepairStats;
}

/** Who is in the cluster, as the node knows it, and its part in a change. */
export interface MemberStats {
  /** Epoch of the seats: rises with every change. */
  readonly epoch: number;
  readonly layout: Layout;
  /** Nodes whose loss was accepted. */
  readonly lost: readonly string[];
  /** Share of its part in the present step that the node has done, 0 to 1. */
  readonly moved: number;
}

/** The link to another node. */
export interface LinkStats extends Omit<LiveLink, 'peer' | 'state'> {
  readonly id: string;
  readonly verdict: Liveness;
  readonly reachable: boolean;
}

/** Another node, as this one sees it, and what this one has done for it. */
export interface PeerStats extends LinkStats {
  /** Writes that this node keeps for it until it can be reached. */
  readonly hints: number;
  readonly hintBytes: number;
  /** Physical time of the last comparison with it that left nothing out; 0: none since the start. */
  readonly comparedAtMs: number;
}

/** What repair is doing, and what it has done since the start. */
export interface RepairStats extends LiveRepair {
  /** Whether the Merkle trees are built; until then nothing is compared. */
  readonly treesComplete: boolean;
  /** Keys read to build them. */
  readonly keysScanned: number;
  /** Keys sent on, fetched, and settled by an identity round: `mended` is all of them. */
  readonly pushed: number;
  readonly pulled: number;
  readonly settled: number;
  readonly hintsExpired: number;
  /** Entries made in the conflict ledger. */
  readonly conflicts: number;
  /** Entries that the ledger holds now. */
  readonly conflictsKept: number;
  /** Deletions that were forgotten everywhere. */
  readonly tombstonesCollected: number;
}

/** The node's state, with all that is counted for metrics. */
export interface NodeStats extends NodeState {
  readonly requests: readonly RequestStats[];
  readonly live: LiveStats;
  readonly inFlightBytes: number;
  readonly forwarded: number;
  readonly ownerRounds: number;
  readonly slowRounds: number;
  /** Tombstones written for values that had expired and that nobody had read. */
  readonly expiredSwept: number;
  readonly commits: number;
  readonly recordsCommitted: number;
  readonly cacheHits: number;
  readonly cacheMisses: number;
  readonly cachedBytes: number;
}

/** Upper bounds of the latency buckets in seconds; one more bucket holds everything above. */
export const LATENCY_BOUNDS_SECONDS = [
  0.0002, 0.0005, 0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5,
] as const;

export interface RequestStats {
  readonly operation: OperationKind;
  readonly level: Level;
  readonly outcome: 'ok' | ErrorCode;
  readonly count: number;
  /** Requests whose level could not be met. */
  readonly degraded: number;
  readonly secondsSum: number;
  /** Counts of the latencies, not cumulative; one longer than the bounds. */
  readonly buckets: readonly number[];
}

/** What every choice would have given, and who looks on. */
export interface LiveStats {
  /** Share of the requests that is sampled, 0 to 1. */
  readonly share: number;
  /** What was found since the start. */
  readonly counterfactual: CounterfactualTally;
  /** Estimates from the last while. */
  readonly staleness: readonly StalenessEstimate[];
  readonly watchers: number;
  readonly watchersDropped: number;
}
