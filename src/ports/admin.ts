/** The server and client interfaces of the Admin service, independent of the transport. */
import type { DamageStats, ScrubStats, ScrubStep } from '../core/live/damage-stats.js';
import type { NodeStats, PeerStats, RepairStats, SpaceStats } from '../core/live/node-stats.js';
import type { LiveWatcher } from '../core/live/watchers.js';
import type { Grants } from '../core/access/permissions.js';
import type { UserChange } from './access.js';
import type { Policy } from '../core/policy.js';
import type { MemberAddress, ConfigChange } from '../core/members/rebalance-plan.js';
import type { Membership } from '../core/placement/ring.js';
import type { MemberStatus } from '../core/members/member-status.js';
import type { Conflict } from '../core/repair/conflict-ledger.js';
import type { Micros } from '../core/register/ballot.js';
import type { ReplicaRecord } from '../core/register/register.js';
import type { ClusterVersions } from '../core/wire-version.js';
import type { LocalCopy } from './inspect.js';
import type { NodeAddress } from './pipe.js';
import type { TransactionStatus } from '../core/members/membership-config.js';
import type { MarkReport, MarkRequest } from '../core/transaction/mark-change.js';

/** The node-side implementation of the Admin service. */
export interface AdminService {
  stats(): NodeStats;
  /** Changes the policy and reports progress until `done` or `refused`. Continues if the caller disconnects. */
  changePolicy(policy: Policy, report: (step: PolicyStep) => void): void;
  /** Lists the conflict ledger entries after the cursor `after`. Pass '' for the first page. */
  conflicts(after: string, limit: number, done: ConflictsCallback): void;
  /** Lists a page of the cluster's keys for a backup, starting at `from`. */
  ballots(from: string, done: (page: BallotPage | Error) => void): void;
  /**
   * Reads full records for a backup, for as many of `keys` as fit in one message. This node must be a replica of each.
   */
  records(request: RecordsRequest, done: RecordsCallback): void;
  /** Changes a backup's marks on transaction slots. */
  marks(request: MarkRequest, done: (report: MarkReport | Error) => void): void;
  /** Reads this node's copy of a key without contacting or repairing any replica. */
  inspect(key: string, done: (local: LocalCopy) => void): void;
  /** Scrubs the node, and reports progress until `done` or `failed`. Returns a function that ends only the reports. */
  scrub(report: (step: ScrubStep) => void): () => void;
  /** Requests a membership change. Calls `done` when it is accepted or refused, without waiting for the rebalance. */
  changeMembers(change: ConfigChange, done: (refused: RefusedChange | undefined) => void): void;
}

export interface RefusedChange {
  /** UNAVAILABLE: retry later. OUTCOME_UNKNOWN: the change may have been accepted, and repeating it is safe. */
  readonly code: 'INVALID_ARGUMENT' | 'UNAVAILABLE' | 'OUTCOME_UNKNOWN';
  readonly reason: string;
}

/**
 * Receives the records read for a backup (null for a key without one), and the replicas that missed any of the reads.
 */
export type RecordsCallback = (
  error: Error | null,
  records: readonly (ReplicaRecord | null)[],
  missing: readonly string[],
) => void;

/** `next` is the cursor of the next page; undefined on the last page. */
export type ConflictsCallback = (error: Error | null, conflicts: readonly Conflict[], next: string | undefined) => void;

/** Publishes a node's live statistics once per second. */
export interface LiveSource {
  /** Returns an unsubscribe function, or undefined if the subscriber limit is reached. */
  watch(watcher: LiveWatcher): (() => void) | undefined;
}

/** A client of one node's Admin service. Failed calls reject with a FulcrumError. */
export interface AdminCalls {
  status(timeoutMs: number): Promise<NodeReport>;
  /** Resolves with the final step. A timeout ends the call but does not cancel the policy change. */
  changePolicy(policy: Policy, timeoutMs: number, onStep?: (step: PolicyStep) => void): Promise<PolicyStep>;
  /** Lists the conflict ledger entries after the cursor `after`. Pass '' for the first page. */
  conflicts(after: string, limit: number, timeoutMs: number): Promise<ConflictPage>;
  /** Lists a page of the cluster's keys for a backup, starting at `from`. */
  ballots(from: string, timeoutMs: number): Promise<BallotPage>;
  /** Reads full records for as many of `keys` as fit in one message. The node must be a replica of each. */
  records(request: RecordsRequest, timeoutMs: number): Promise<RecordReport>;
  /** Changes a backup's marks on transaction slots. */
  marks(request: MarkRequest, timeoutMs: number): Promise<MarkReport>;
  /** Resolves with the final step. The timeout restarts with each step, and does not stop the scrub. */
  scrub(timeoutMs: number, onStep: (step: ScrubStep) => void): Promise<ScrubStep>;
  /** Resolves once the change is accepted, without waiting for the rebalance. */
  changeMembers(change: ConfigChange, timeoutMs: number): Promise<void>;
  /** Rejects with UNAVAILABLE if the node cannot link to this new node. */
  checkLink(node: string, at: MemberAddress, timeoutMs: number): Promise<void>;
  users(timeoutMs: number): Promise<UserReport>;
  /** Resolves with the new token after `add` or `rotate`, and otherwise with ''. */
  changeUser(change: UserChange, timeoutMs: number): Promise<string>;
  close(): void;
}

export interface RecordsRequest {
  readonly keys: readonly string[];
  /** For each key, the ballot that all its replicas held, or '' if they did not agree. Empty if none were compared. */
  readonly ballots: readonly string[];
  /** Whether the node first gives the cluster an identity, unless it has one. */
  readonly createsIdentity?: boolean | undefined;
  /** Whether a deleted key has a record too. */
  readonly withTombstones?: boolean | undefined;
  /** Whether the records keep their retained outcomes. */
  readonly withRetained?: boolean | undefined;
}

/** How long a backup waits for a slow node to list its keys. That node may hold the only copy of a write at ONE. */
export const BALLOTS_GRACE_MS = 5_000;

/** The keys that may have a value, in key order. */
export interface BallotPage extends RecordsRequest {
  /** The last key examined; '' on the last page. */
  readonly through: string;
  /** The nodes that did not list their keys. */
  readonly missing: readonly string[];
  /** The keys that have a tombstone. */
  readonly deletedKeys: readonly string[];
  readonly deletedBallots: readonly string[];
  readonly clock: Micros;
  /** False for a page of user keys, and if a node of release 0.6.0 took part. */
  readonly listsIdempotencyRecords: boolean;
}

export interface RecordReport {
  /** Records in their on-disk encoding, in request order. A key with no value has an empty array. */
  readonly records: readonly Uint8Array[];
  /** The node's clock. */
  readonly clock: Micros;
  /** Replicas that did not take part in at least one of the reads. */
  readonly missing: readonly string[];
}

/** The users as one node knows them. */
export interface UserReport {
  readonly users: readonly (Grants & { readonly name: string })[];
  /** True if authentication is disabled. */
  readonly isOpen: boolean;
  /** When a majority last confirmed the user list, in Unix milliseconds. */
  readonly confirmedAtMs: number;
}

/** One node's view of the membership, and its rebalance progress. */
export interface MemberReport extends MemberStatus, Membership {
  /** Increases with every membership change; the highest epoch wins. */
  readonly epoch: number;
  /** The addresses of all nodes, including joining and leaving ones. */
  readonly addresses: Readonly<{ [node: string]: MemberAddress }>;
  /** The target membership; null if no change is pending. */
  readonly goal: Membership | null;
  /** The membership after the current rebalance step; null if none is running. */
  readonly next: Membership | null;
  /**
   * False during a rebalance's bulk copy. True during its final catch-up, when the replicas being replaced no longer
   * vote.
   */
  readonly isSettling: boolean;
  /** This node's progress in the current rebalance step, from 0 to 1. */
  readonly moved: number;
  /** Nodes whose data was declared lost and that have not recovered yet. */
  readonly lost: readonly string[];
  /** Whether the cluster accepts transactions. */
  readonly transactions?: TransactionStatus | undefined;
}

/** A node's reply to a status request. */
export interface NodeReport extends ClusterVersions {
  readonly cluster: string;
  readonly node: string;
  /** 64 random bits drawn when the process started, as 16 hexadecimal digits. */
  readonly incarnation: string;
  readonly replicas: number;
  readonly nodes: readonly NodeAddress[];
  /** The ids of the peers that the node can currently reach. */
  readonly reachable: readonly string[];
  readonly ready: boolean;
  readonly members: MemberReport;
  readonly policy: Policy;
  /** Increases with every policy change; the highest epoch wins. */
  readonly policyEpoch: number;
  /** Whether the policy's guarantees apply. False while a switch to a stronger policy is in progress. */
  readonly policySettled: boolean;
  /** The node's progress in switching to a stronger policy, from 0 to 1. It is 1 if no switch is pending. */
  readonly settlingProgress: number;
  readonly peers: readonly Omit<PeerStats, 'phi' | 'heardMsAgo' | 'queuedBytes'>[];
  /** Repair status. `comparing` is empty if no anti-entropy comparison is running. */
  readonly repair: Omit<RepairStats, 'comparing' | 'mended'> & { readonly comparing: string };
  /** Application keys with a value on this node. Absent while it counts them. */
  readonly keys?: number | undefined;
  /** The size of the store and the write-ahead log. */
  readonly diskBytes?: number | undefined;
  /** The resident set size of the node's process. */
  readonly memoryBytes?: number | undefined;
  /** The node's free disk space. Absent if the file system reports no size. */
  readonly disk?: SpaceStats | undefined;
  /** Counts of damaged records since the node started. */
  readonly damage?: DamageStats | undefined;
  readonly scrub?: ScrubStats | undefined;
  /** When the node's certificate and its CA's expire. Absent without TLS. */
  readonly certificateExpiresAtMs?: NodeStats['certificateExpiresAtMs'];
  /** The node, possibly this one, that a majority finds slow. Absent if there is none. */
  readonly slowNode?: NodeStats['slowNode'];
}

/** A progress report of a policy change. The final one has the phase `done` or `refused`. */
export interface PolicyStep {
  readonly phase: 'announcing' | 'settling' | 'done' | 'refused';
  /** The current policy of the reporting node. */
  readonly policy: Policy;
  readonly policyEpoch: number;
  /** The nodes that have not completed this phase. In the phase `done`, the nodes that the change did not reach. */
  readonly waitingFor: readonly string[];
  /** Share of the work that is done, 0 to 1. */
  readonly settledShare: number;
  /** The number of keys whose replicas disagreed and had to be reconciled for the policy change. */
  readonly keys: number;
  /** Why the change was refused; otherwise empty. */
  readonly reason: string;
}

/** One of the two writes of a conflict. */
export interface ReportedSide {
  /** The opaque version string, as in receipts. */
  readonly version: string;
  /** The node that coordinated the write, or the client that created it. */
  readonly writer: string;
  readonly writtenAtMs: number;
  /** The written value. Undefined for a delete, or if the value was too large to record in full. */
  readonly value: unknown;
  readonly deleted: boolean;
  /** The value's length before truncation. */
  readonly valueBytes: number;
}

/** A possibly acknowledged write that was discarded in favour of a concurrent write. */
export interface ReportedConflict {
  readonly key: string;
  readonly discarded: ReportedSide;
  readonly winner: ReportedSide;
  /** False if the winner may have been an ordinary overwrite of the discarded write. */
  readonly certain: boolean;
  /** The nodes that held the discarded write. */
  readonly heldBy: readonly string[];
  readonly seenAtMs: number;
}

export interface ConflictPage {
  readonly conflicts: readonly ReportedConflict[];
  /** The cursor of the next page; empty on the last page. */
  readonly next: string;
}
