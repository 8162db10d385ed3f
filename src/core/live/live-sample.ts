/**
 * One second of a node's statistics, as streamed by `Admin.Watch` and the `/live` server-sent events. Its size does not
 * depend on the number of keys or clients.
 *
 * `levels` counts a request at the node that received it from the client, so summing all nodes counts it once.
 * `counterfactual` and `staleness` cover the last `windowSeconds`, because one second holds too few sampled requests.
 */
import type { Level } from '../level.js';
import type { Liveness } from '../peers/peer-liveness.js';
import type { SlowNode } from '../peers/slow-node.js';
import type { PolicyState } from '../policy.js';
import type { Guarantee } from '../receipt.js';

export interface LiveSample {
  readonly cluster: string;
  /** The id of the reporting node. */
  readonly node: string;
  /** A random process id (16 hexadecimal digits) that changes on every restart. */
  readonly incarnation: string;
  /** Increases by one per second. A gap means that samples were skipped. */
  readonly sequence: number;
  /** The end of the interval, in Unix milliseconds on the node's clock. */
  readonly atMs: number;
  /** The measured length of the sampling interval, nominally one second. */
  readonly seconds: number;
  readonly uptimeSeconds: number;
  /** Whether the node serves requests: it reaches a majority of the nodes and is not stopping. */
  readonly ready: boolean;
  readonly inFlightRequests: number;
  readonly policy: LivePolicy;
  /** Traffic statistics for each consistency level, in the order ONE, QUORUM, ALL. */
  readonly levels: readonly LevelSample[];
  /** Commits and snapshots, in that order. Nodes of release 0.3 count them as writes at QUORUM instead. */
  readonly transactions?: readonly TransactionSample[] | undefined;
  readonly counterfactual: Counterfactual;
  /** Staleness estimates for ONE, QUORUM and ALL. */
  readonly staleness: readonly StalenessEstimate[];
  /** This node's links to its peers. */
  readonly links: readonly LiveLink[];
  /** The node, possibly this one, that a majority finds slow. */
  readonly slowNode?: SlowNode | undefined;
  /** Pending hinted handoff, with one entry per target node. */
  readonly hints: readonly LiveHints[];
  readonly repair: LiveRepair;
  readonly conflicts: LiveConflicts;
}

export interface LivePolicy extends PolicyState {
  /** This node's progress in switching to a stronger policy, from 0 to 1. It is 1 if no switch is pending. */
  readonly settlingProgress: number;
  /** The level of requests that do not specify one. */
  readonly defaultLevel: Level;
}

export interface LevelSample {
  readonly level: Level;
  readonly reads: ReadTraffic;
  /** Puts, deletes and increments, conditional ones included. */
  readonly writes: Traffic;
  /**
   * Reads and writes that an SDK sent again after an error. Over all nodes, errors minus retries is the number of
   * failed calls. Nodes before release 0.3 omit this field and the next two.
   */
  readonly retries?: number | undefined;
  /** Scan pages returned to clients. */
  readonly scanPages?: number | undefined;
  /** The reads from which this node samples: those that it coordinated, whichever node received them. */
  readonly coordinatedReads?: number | undefined;
}

export const TRANSACTION_CALLS = ['commits', 'snapshots'] as const;
export type TransactionCall = (typeof TRANSACTION_CALLS)[number];

/** Calls on several keys. They always use a majority, so they belong to no level. */
export interface TransactionSample {
  readonly name: TransactionCall;
  readonly calls: Traffic;
  /** Calls that an SDK sent again after an error. */
  readonly retries: number;
}

export interface Traffic {
  /** The number of successful requests. */
  readonly count: number;
  /** Successful requests per second. */
  readonly perSecond: number;
  readonly latency: Latency;
  /** Failed requests by error code. CONDITION_FAILED counts as a success. */
  readonly errors: Readonly<Record<string, number>>;
  /** Requests that succeeded with fewer replicas than requested, which only availability-first (PA) policies allow. */
  readonly degraded: number;
  /** Receipts by guarantee. Nodes of release 0.1 do not count them. */
  readonly guarantees?: Readonly<Partial<Record<Guarantee, number>>> | undefined;
  /** Receipts that say `linearizable` but have `mayDiverge`. They are part of `guarantees`. */
  readonly mayDiverge?: number | undefined;
  /** Receipts with `afterLatencyWrite`. */
  readonly afterLatencyWrites?: number | undefined;
}

export interface ReadTraffic extends Traffic {
  /** Reads at this level that were sampled and found to be either fresh or stale. */
  readonly checked: number;
  /** The number of sampled reads that missed a write acknowledged before they started. */
  readonly stale: number;
  /** Sampled reads that may have been stale, because a replica did not reply. Nodes of release 0.1 omit this. */
  readonly unverified?: number | undefined;
}

/** The distribution of the time from a request's arrival at the node to its reply. */
export interface Latency {
  /** Absent if there were no requests. Percentiles are at most 1/16 above the exact value. */
  readonly p50Ms?: number | undefined;
  readonly p99Ms?: number | undefined;
  /** Histogram bounds: `counts[i]` requests took at least `belowMs[i - 1]` and less than `belowMs[i]`. */
  readonly belowMs: readonly number[];
  readonly counts: readonly number[];
}

/**
 * The latency and staleness that requests would have had at each level. For a sampled read, the
 * coordinator queries all replicas. For a sampled write, it times every replica's acknowledgement. Requests that
 * need a majority at every level are not sampled.
 */
export interface Counterfactual {
  /** The fraction of requests sampled, from 0 (disabled) to 1. */
  readonly share: number;
  readonly windowSeconds: number;
  /** Requests sampled in the window. */
  readonly reads: number;
  readonly writes: number;
  /** Results for ONE, QUORUM and ALL. ONE uses the local replica. */
  readonly levels: readonly CounterfactualLevel[];
  /** Results of reading at ONE from each individual replica, including the local one. */
  readonly replicas: readonly CounterfactualReplica[];
}

export interface CounterfactualLevel {
  readonly level: Level;
  readonly reads: CounterfactualReads;
  readonly writes: CounterfactualWrites;
}

export interface CounterfactualReplica {
  readonly node: string;
  /**
   * Statistics of the sampled reads at this replica. Latency is the round trip or, for the local replica, the wait for
   * a pending disk sync.
   */
  readonly reads: CounterfactualReads;
}

export interface CounterfactualReads {
  /** The number of sampled reads. */
  readonly asked: number;
  /** Requests for which enough replicas answered in time; the others would have failed. */
  readonly answered: number;
  /** The number of sampled reads that would have missed an already acknowledged write. */
  readonly stale: number;
  /** `stale / answered`; absent if `answered` is 0, or if a replica's missing reply leaves the share unknown. */
  readonly staleShare?: number | undefined;
  /** A lower bound on the number of acknowledged writes that a stale read missed. */
  readonly versionsBehind: Behind;
  /** How long a stale answer had been out of date. */
  readonly msBehind: Behind;
  readonly latency: Latency;
  /** Reads for which replicas disagreed. `latency` includes their read repair round. */
  readonly repairs: number;
}

/** How far behind stale reads were. Both fields are absent if no read was stale. */
export interface Behind {
  readonly mean?: number | undefined;
  readonly max?: number | undefined;
}

export interface CounterfactualWrites {
  /** The number of sampled writes. */
  readonly asked: number;
  /** Writes for which enough replicas acknowledged in time to reach the level. */
  readonly answered: number;
  /** The time until enough replicas had acknowledged a write to satisfy this consistency level. */
  readonly latency: Latency;
}

/**
 * The predicted and measured rate of stale reads. The prediction applies probabilistically bounded staleness (Bailis et
 * al. 2012) to measured message delays.
 */
export interface StalenessEstimate {
  readonly level: Level;
  /** The number of sampled reads on which `predicted` and `measured` are based. */
  readonly reads: number;
  /** The fraction of stale reads, from 0 to 1. Absent without samples, or if a replica did not reply to one. */
  readonly predicted?: number | undefined;
  readonly measured?: number | undefined;
  /**
   * The expected calibration error: reads are bucketed by the age of their key's last write, and the gaps between
   * predicted and measured staleness are averaged, weighted by reads. 0 is a perfect prediction.
   */
  readonly calibrationError?: number | undefined;
}

/** This node's outgoing link to a peer. */
export interface LiveLink {
  readonly peer: string;
  readonly state: Liveness;
  /** The phi accrual suspicion level; the peer is suspected from 8. Absent while the link is down. */
  readonly phi?: number | undefined;
  /** The time since the peer's last reply; absent if it has never replied. */
  readonly heardMsAgo?: number | undefined;
  /** Round trip of the last heartbeat that was answered. */
  readonly roundTripMs?: number | undefined;
  /** The peer's clock minus this node's. */
  readonly clockOffsetMs?: number | undefined;
  readonly queuedBytes: number;
}

export interface LiveHints {
  readonly target: string;
  readonly kept: number;
  readonly keptBytes: number;
}

export interface LiveRepair {
  /** The peer with which Merkle trees are being compared; absent between comparisons. */
  readonly comparing?: string | undefined;
  /** The progress of the running anti-entropy comparison, from 0 to 1. It is 1 if none is running. */
  readonly progress: number;
  /** Completed anti-entropy comparisons since startup. `mended` counts the keys that they repaired. */
  readonly comparisons: number;
  readonly mended: number;
  readonly hintsDelivered: number;
}

/** Counts of acknowledged writes that were discarded in favour of a concurrent write. */
export interface LiveConflicts {
  /** The current number of entries in this node's conflict ledger. */
  readonly kept: number;
  /** Conflicts recorded since startup. */
  readonly recorded: number;
  /** Conflicts recorded in this interval. */
  readonly recordedNow: number;
}
