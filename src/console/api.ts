/** Types of the JSON API between the console server and its page. The browser code imports this file too. */
import type { ErrorCode } from '../core/errors.js';
import type { Level } from '../core/level.js';
import type { Policy } from '../core/policy.js';
import type { PolicyAgreement } from '../core/live/policy-agreement.js';
import type { SlowNode } from '../core/peers/slow-node.js';
import type { Guarantee } from '../core/receipt.js';
import type { LevelTable } from './level-table-types.js';

/**
 * A node's state as displayed.
 * - `silent`: the node does not respond. Only a local node can be known to be `down` or `paused`.
 * - `starting`: the node is starting or catching up, and is not ready yet.
 * - `learning`: the node is recovering from possible data loss.
 * - `joining`: the node is new and is receiving its first keys.
 */
export type NodeDisplayState = 'up' | 'not-ready' | 'learning' | 'joining' | 'paused' | 'silent' | 'down' | 'starting';

/** A node's release and resource use. A field is absent if the node does not respond or is too old to report it. */
export interface NodeUsage {
  readonly version?: string | undefined;
  readonly keys?: number | undefined;
  readonly diskBytes?: number | undefined;
  readonly memoryBytes?: number | undefined;
}

export interface ZoneView {
  readonly name: string;
  readonly nodes: readonly string[];
  /** Latency injected into all links to other zones, in milliseconds; 0 if there is none. */
  readonly slowMs: number;
}

export interface NodeView extends NodeUsage {
  readonly id: string;
  readonly zone?: string | undefined;
  readonly address: string;
  readonly pid: number | null;
  /** Whether the node runs on the console's machine, so that it can be paused, killed and restarted. */
  readonly canKill: boolean;
  readonly state: NodeDisplayState;
  /** The node's reported reason for not being ready. Absent if the node is ready or does not respond. */
  readonly reason?: string | undefined;
  /** Latency injected into all of this node's network links, in milliseconds; 0 if there is none. */
  readonly slowMs: number;
  /** Whether the cluster has set the node aside as slow. */
  readonly isSlow?: boolean | undefined;
  /** Whether an injected fault lets the node run for only part of the time. */
  readonly isStuttering?: boolean | undefined;
  /** Description of the node's injected stutter, clock or disk faults. */
  readonly inside?: string | undefined;
}

/**
 * State of the network link between two nodes. `cut` means blocked by an injected fault, and `hurt` degraded by one.
 * `lost` means that heartbeats fail although no link fault was injected. `unknown` means that one of the nodes
 * does not respond, and the other reports no failure.
 */
export type LinkState = 'up' | 'cut' | 'hurt' | 'lost' | 'unknown';

export interface LinkView {
  readonly a: string;
  readonly b: string;
  readonly state: LinkState;
  /** Round-trip time of the last heartbeat, if there was one. */
  readonly roundTripMs?: number | undefined;
  /** Short description of the link's injected faults. */
  readonly fault?: string | undefined;
}

export interface FaultView {
  readonly id: number;
  /** Whether this timeline entry is an injected fault or a change of the cluster's consistency policy. */
  readonly kind: 'fault' | 'policy';
  readonly label: string;
  /** Start time, in Unix milliseconds. */
  readonly fromMs: number;
  /** End time. Absent while the fault is active. */
  readonly toMs?: number | undefined;
}

export interface LoadSettings {
  readonly running: boolean;
  /** Operations per second, summed over all clients. */
  readonly ratePerSecond: number;
  /** Share of reads, 0 to 1; the rest are writes. */
  readonly readShare: number;
  /** Consistency level of the generated requests. `EACH` cycles through all levels. */
  readonly level: Level | 'EACH';
}

export interface Percentiles {
  readonly p50Ms?: number | undefined;
  readonly p99Ms?: number | undefined;
}

/** Request statistics for one consistency level over a time window. */
export interface LevelMetrics {
  /** Reads and writes per second. Failed calls are included, and retries are not. */
  readonly perSecond?: number | undefined;
  /** Scan pages per second. */
  readonly scansPerSecond?: number | undefined;
  readonly answered: number;
  /** Failed calls. `errors` also counts the attempts that were retried. */
  readonly failed: number;
  /** Number of successful requests that reached fewer replicas than their consistency level requires. */
  readonly degraded: number;
  /** Number of receipts that say `linearizable` but have `mayDiverge`. They are part of `guarantees`. */
  readonly mayDiverge?: number | undefined;
  /**
   * Number of successful requests whose key was last written without consensus. Absent if a node is too old to count
   * them.
   */
  readonly afterLatencyWrites?: number | undefined;
  /** Reads that were found to be either fresh or stale. */
  readonly reads: number;
  /** Reads that could not be checked, because a replica did not reply. If there are any, staleness is unknown. */
  readonly unverified?: number | undefined;
  /** Reads that missed a write acknowledged before the read started. */
  readonly stale: number;
  /** For sampled reads: the stale share, with each node weighted by the reads that it served. */
  readonly staleShare?: number | undefined;
  /** Mean lag of the stale reads, in versions and in milliseconds. */
  readonly staleVersions?: number | undefined;
  readonly staleMs?: number | undefined;
  /** Latency percentiles in milliseconds. Absent if no request succeeded. */
  readonly p50?: number | undefined;
  readonly p90?: number | undefined;
  readonly p99?: number | undefined;
  readonly readLatency?: Percentiles | undefined;
  readonly writeLatency?: Percentiles | undefined;
  readonly errors: Readonly<Partial<Record<ErrorCode, number>>>;
  /** Number of successful requests, grouped by the consistency guarantee that they received. */
  readonly guarantees: Readonly<Partial<Record<Guarantee, number>>>;
}

export type PerLevel<T> = Readonly<Record<Level, T>>;

/** Chart data for one second. */
export interface ChartSample {
  /** End of the one-second measurement interval, in Unix milliseconds. */
  readonly atMs: number;
  readonly levels: PerLevel<LevelMetrics>;
  /** Present while some nodes are cut off from the largest group of connected nodes. */
  readonly partition?: Readonly<Record<'largest' | 'others', PerLevel<LevelMetrics>>> | undefined;
}

/** The requests of all clients in the last ten seconds, as the nodes report them. */
interface TrafficView {
  readonly levels: PerLevel<LevelMetrics>;
  readonly promises: PerLevel<ExpectedGuarantee>;
  /** Nodes whose requests are missing from `levels`, because they send no statistics. */
  readonly silent: readonly string[];
  readonly figures: LevelTable;
  /** The same as `figures.headline`. */
  readonly tradeOff: string;
}

/** A level's guarantee in a healthy cluster, and the reasons why recent requests fell short of it. */
export interface ExpectedGuarantee {
  /** Null if it depends on a policy that is unknown. */
  readonly guarantee: Guarantee | null;
  /** Human-readable explanations. Empty if every request met the guarantee. */
  readonly reasons: readonly string[];
}

/** Estimated latency, staleness and success rate of recently sampled reads, had they used a given consistency level. */
export interface CounterfactualView {
  /** Number of sampled reads. */
  readonly asked: number;
  /** Latency at the coordinator, in milliseconds. Latencies and shares are undefined with fewer than ten samples. */
  readonly p50: number | undefined;
  readonly p99: number | undefined;
  /** Also undefined if a replica did not reply, which leaves the share unknown. */
  readonly staleShare: number | undefined;
  readonly answeredShare: number | undefined;
  /** Share of stale reads predicted from message delays (probabilistically bounded staleness). */
  readonly predictedStaleShare: number | undefined;
  readonly calibrationError: number | undefined;
}

export interface EventView {
  readonly id: number;
  readonly atMs: number;
  readonly kind: 'answer' | 'weak' | 'stale' | 'error' | 'operator';
  readonly level?: Level | undefined;
  readonly text: string;
  /** Number of identical events merged into this entry. */
  readonly times: number;
}

/** An entry of the conflict ledger. Without the console's token, `key`, `lost` and `kept` are hidden. */
export interface ConflictView {
  readonly key: string;
  readonly atMs: number;
  /** `certain` if the winning write had not seen the losing write; `possible` if it may have. */
  readonly certainty: 'certain' | 'possible';
  readonly lost: string;
  readonly kept: string;
}

/** Result of the linearizability check. `idle` means that there are no operations to check yet. */
export type CanaryVerdict = 'valid' | 'invalid' | 'undecided' | 'idle';

export interface CanaryView {
  /** Result of the linearizability check for only those operations that the cluster reported as linearizable. */
  readonly claims: CanaryVerdict;
  /** Result of the linearizability check for all operations, including those that were promised a weaker guarantee. */
  readonly plain: CanaryVerdict;
  /** Total number of operations. `vouched` counts those claimed linearizable, `failed` those that returned an error. */
  readonly operations: number;
  readonly vouched: number;
  /** The operations in `vouched` whose receipts have `mayDiverge`. */
  readonly mayDiverge: number;
  readonly failed: number;
  /** Duration of the checked history. */
  readonly seconds: number;
  /** Description of the first linearizability violation. */
  readonly explanation?: string | undefined;
}

export interface ClusterSummary extends PolicyAgreement {
  readonly name: string;
  /** Null while no node responds. */
  readonly replicas: number | null;
  /** The policy with the highest epoch. Null while no node responds. */
  readonly policy: Policy | null;
  /**
   * True while the cluster is switching to a stronger consistency policy. No request is reported as linearizable
   * meanwhile.
   */
  readonly settling: boolean;
  /** Whether links run through fault-injection proxies, so that they can be cut and delayed. */
  readonly canCut: boolean;
  /** Whether any node has `canKill`. */
  readonly canKill: boolean;
  /** Whether the user is an administrator. Other users get only the key browser. */
  readonly canMonitor: boolean;
  /** True for `fulcrum console`, and false for the console that `fulcrum up` serves. */
  readonly isStandalone: boolean;
}

/** The complete console state, sent to the page every second and after every change. */
export interface ConsoleView {
  /** Server time, in Unix milliseconds. */
  readonly nowMs: number;
  readonly cluster: ClusterSummary;
  readonly nodes: readonly NodeView[];
  /** The node that the cluster has set aside as slow. `text` gives the cause, the effect and what to check. */
  readonly slowNode?: (SlowNode & { readonly text: string }) | undefined;
  /** Empty in a cluster without zones. */
  readonly zones: readonly ZoneView[];
  readonly links: readonly LinkView[];
  /** Groups of connected nodes. Without a partition there is one group. */
  readonly sides: readonly (readonly string[])[];
  /** Nodes to draw as isolated. Empty if there is no partition. */
  readonly apart: readonly string[];
  readonly faults: readonly FaultView[];
  readonly load: LoadSettings;
  /** Absent until a spike is started. */
  readonly spike?: SpikeView | undefined;
  /** Length of the period that the request statistics in `levels` cover, at most ten seconds. */
  readonly measuredSeconds: number;
  /** The demo load, measured at its clients. */
  readonly levels: PerLevel<LevelMetrics>;
  readonly promises: PerLevel<ExpectedGuarantee>;
  readonly figures: LevelTable;
  readonly traffic: TrafficView;
  readonly wouldHave: PerLevel<CounterfactualView>;
  readonly recent: readonly EventView[];
  readonly conflicts: readonly ConflictView[];
  /** Counts the conflicts on the nodes that respond. Null if none does. */
  readonly conflictCount: number | null;
  readonly canary: CanaryView;
  readonly tour: TourView;
}

export interface SpikeView {
  readonly isRunning: boolean;
  /** Puts per second. Absent until it has been measured. */
  readonly capacityPerSecond?: number | undefined;
  /** The calls of each second. `refused` counts definite failures. */
  readonly timeline: readonly ({ readonly phase: 'before' | 'spike' | 'after' } & Readonly<
    Record<'offered' | 'succeeded' | 'refused' | 'unknown', number>
  >)[];
  /** Why the spike ended early. */
  readonly problem?: string | undefined;
}

export interface TourView {
  readonly steps: readonly { readonly title: string; readonly lead: string }[];
  /** Zero-based index of the most recently started step. Absent before the tour starts. */
  readonly step?: number | undefined;
  readonly isBusy: boolean;
  /** Results observed during the step. */
  readonly facts: readonly { readonly text: string; readonly isWarning: boolean }[];
  /** Error message if the step failed or its changes could not be undone. */
  readonly problem?: string | undefined;
}

export type ProcessAction = 'kill' | 'pause' | 'stutter' | 'resume' | 'restart';

/** A fault on all nodes of a zone, or on all links between two zones. */
export type ZoneControl =
  | { readonly do: ProcessAction; readonly zone: string }
  | { readonly do: 'slow'; readonly zone: string; readonly ms: number }
  | { readonly do: 'cut' | 'mend'; readonly zone: string; readonly otherZone: string };

/** An operator action: the body of POST /api/control. */
export type Control =
  | ZoneControl
  | { readonly do: 'cut' | 'mend'; readonly a: string; readonly b: string }
  | { readonly do: 'slow'; readonly node: string; readonly ms: number }
  | { readonly do: 'partition'; readonly apart: readonly string[] }
  | { readonly do: ProcessAction; readonly node: string }
  | { readonly do: 'heal' }
  | { readonly do: 'policy'; readonly policy: Policy }
  | { readonly do: 'load'; readonly settings: LoadSettings }
  | { readonly do: 'spike' }
  | { readonly do: 'tour'; readonly step: number; readonly page: string }
  /** Sent by a browser tab to keep the guided tour alive or to leave it. The tour ends when no tab remains in it. */
  | { readonly do: 'tour-stay' | 'tour-leave'; readonly page: string };

/**
 * Names of the server-sent events. `seconds` charts the demo load, and `traffic` the requests of all clients. The
 * server sends `notice` just before it disconnects a browser tab that reads events too slowly.
 */
export type EventName = 'view' | 'seconds' | 'traffic' | 'notice';
