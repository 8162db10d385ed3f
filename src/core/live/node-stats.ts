/** A node's status and counters: the single source for Admin.Status, /readyz, /metrics and live samples. */
import type { DiskLevel } from '../storage/disk-space.js';
import type { ErrorCode } from '../errors.js';
import type { Level } from '../level.js';
import type { Liveness } from '../peers/peer-liveness.js';
import type { SlowNode } from '../peers/slow-node.js';
import type { Layout } from '../members/rebalance-plan.js';
import type { MemberStatus } from '../members/member-status.js';
import type { OperationKind } from '../receipt.js';
import type { DamageStats, ScrubStats } from './damage-stats.js';
import type { CounterfactualTally } from './counterfactual-tally.js';
import type { LiveLink, LivePolicy, LiveRepair, StalenessEstimate } from './live-sample.js';
import type { TransactionStatus } from '../members/membership-config.js';

/** A node's current status, and its repair counters since startup. */
export interface NodeState {
  /** Whether the node is a voter, reaches a majority, is not stopping, and has been linked with its running peers. */
  readonly ready: boolean;
  /**
   * Why the node is not ready. Set while its store is stalled, or while the node already serves requests but still
   * waits for links with its running peers.
   */
  readonly notReadyReason?: string | undefined;
  readonly memberStatus: MemberStatus;
  readonly members: MemberStats;
  readonly inFlightRequests: number;
  readonly policyState: Omit<LivePolicy, 'defaultLevel'>;
  readonly peers: readonly PeerStats[];
  /** The reachable node, possibly this one, that a majority finds slow. */
  readonly slowNode?: SlowNode | undefined;
  readonly repair: RepairStats;
}

/** The node's view of the membership, and its rebalance progress. */
export interface MemberStats {
  /** The membership epoch, which increases with every change. */
  readonly epoch: number;
  readonly layout: Layout;
  /** Nodes whose data an operator has declared lost. */
  readonly lost: readonly string[];
  /** This node's progress in the current rebalance step, from 0 to 1. */
  readonly moved: number;
  readonly transactions?: TransactionStatus | undefined;
}

/** The link to another node. */
export interface LinkStats extends Omit<LiveLink, 'peer' | 'state'> {
  readonly id: string;
  readonly verdict: Liveness;
  readonly reachable: boolean;
}

/** The link, hinted handoff and anti-entropy status of one peer. */
export interface PeerStats extends LinkStats {
  /** The number of hints waiting for delivery to this peer. */
  readonly hints: number;
  readonly hintBytes: number;
  /** The wall-clock time of the last complete anti-entropy comparison with this peer; 0 if none since startup. */
  readonly comparedAtMs: number;
}

/** Current repair activity, and counters since startup. */
export interface RepairStats extends LiveRepair {
  /** Whether the Merkle trees are built; until then nothing is compared. */
  readonly treesComplete: boolean;
  /** Keys read to build the Merkle trees. */
  readonly keysScanned: number;
  /** Keys repaired by pushing, by pulling and by a consensus round. `mended` is the sum of the three. */
  readonly pushed: number;
  readonly pulled: number;
  readonly settled: number;
  readonly hintsExpired: number;
  /** Entries made in the conflict ledger. */
  readonly conflicts: number;
  /** The current number of entries in the conflict ledger. */
  readonly conflictsKept: number;
  /** Tombstones removed by garbage collection. */
  readonly tombstonesCollected: number;
}

/** The node's status plus all metric counters. */
export interface NodeStats extends NodeState {
  /** When the certificates in use expire, in Unix milliseconds. Absent without TLS. */
  readonly certificateExpiresAtMs?: { readonly node: number; readonly authority: number } | undefined;
  readonly requests: readonly RequestStats[];
  readonly live: LiveStats;
  readonly inFlightBytes: number;
  /** The longest time that a client's request waited to be admitted, in about the last second. */
  readonly queueingDelayMs?: number | undefined;
  readonly forwarded: number;
  readonly ownerRounds: number;
  readonly slowRounds: number;
  /** Expired values that the background sweeper deleted. */
  readonly expiredSwept: number;
  readonly commits: number;
  readonly recordsCommitted: number;
  readonly cacheHits: number;
  readonly cacheMisses: number;
  readonly cachedBytes: number;
  /** Application keys with a value on this node. Undefined while the node is still counting them. */
  readonly keys?: number | undefined;
  /** Undefined if the node's store has no files, as in the simulator. */
  readonly disk?: DiskStats | undefined;
  readonly damage?: DamageStats | undefined;
  readonly scrub?: ScrubStats | undefined;
}

/** Current disk use, and background compactions since startup. */
export interface DiskStats {
  readonly storeBytes: number;
  readonly walBytes: number;
  readonly compactions: number;
  readonly compactionFailures: number;
  readonly reclaimedBytes: number;
  /** Undefined if the file system reports no size. */
  readonly space?: SpaceStats | undefined;
}

/** The space left on the file system of a node's data folder. */
export interface SpaceStats {
  /** `low` is a warning. At `full` and `critical`, the node refuses writes that add data. */
  readonly level: DiskLevel;
  /** Includes the node's reserve file, and excludes logged writes that the store has yet to receive. */
  readonly freeBytes: number;
  readonly capacityBytes: number;
  /** The disk is full once less than this is free. */
  readonly reserveBytes: number;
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
  /** Requests that succeeded with fewer replicas than their consistency level requires. */
  readonly degraded: number;
  readonly secondsSum: number;
  /** Non-cumulative counts for each of LATENCY_BOUNDS_SECONDS, plus an overflow bucket. */
  readonly buckets: readonly number[];
}

/** Results of request sampling, and subscriber counts. */
export interface LiveStats {
  /** Share of the requests that is sampled, 0 to 1. */
  readonly share: number;
  /** Totals of the sampled requests since startup. */
  readonly counterfactual: CounterfactualTally;
  /** Staleness estimates for the current sampling window. */
  readonly staleness: readonly StalenessEstimate[];
  readonly watchers: number;
  readonly watchersDropped: number;
}
