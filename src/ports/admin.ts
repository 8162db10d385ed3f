/** What operators see of a node and ask of it, apart from the wire: at the node's side, and at theirs. */
import type { NodeStats, PeerStats, RepairStats } from '../core/live/node-stats.js';
import type { LiveWatcher } from '../core/live/watchers.js';
import type { Grants } from '../core/rights.js';
import type { UserChange } from './access.js';
import type { Policy } from '../core/policy.js';
import type { MemberAddress, MemberChange } from '../core/members/layout.js';
import type { Membership } from '../core/ring.js';
import type { Standing } from '../core/members/standing.js';
import type { Conflict } from '../core/repair/conflict-ledger.js';
import type { Micros } from '../core/register/ballot.js';
import type { Record } from '../core/register/register.js';
import type { Editions } from '../core/wire-version.js';
import type { NodeAddress } from './pipe.js';

/** A node, as its Admin service shows it. */
export interface AdminService {
  stats(): NodeStats;
  /** Tells how it goes until `done` or `refused`; goes on when nobody listens any more. */
  changePolicy(policy: Policy, report: (step: PolicyStep) => void): void;
  /** A page of this node's conflict ledger, after the name `after` ('': from the beginning). */
  conflicts(after: string, limit: number, done: ConflictsDone): void;
  /**
   * What the cluster holds under keys of which this node is a home replica: under the first of them, as much as a message
   * takes.
   */
  records(keys: readonly string[], done: RecordsDone): void;
  /** `done` is told why not, or nothing once the cluster has taken it on. */
  changeMembers(change: MemberChange, done: (refused: RefusedChange | undefined) => void): void;
}

export interface RefusedChange {
  /** UNAVAILABLE: it can be taken on later. OUTCOME_UNKNOWN: it may have been, which asking again settles. */
  readonly code: 'INVALID_ARGUMENT' | 'UNAVAILABLE' | 'OUTCOME_UNKNOWN';
  readonly reason: string;
}

/** `records`: null where a key has no value. `missing`: as in {@link RecordReport}. */
export type RecordsDone = (
  error: Error | null,
  records: readonly (Record | null)[],
  missing: readonly string[],
) => void;

/** `next`: where the following page begins; undefined: there is none. */
export type ConflictsDone = (error: Error | null, conflicts: readonly Conflict[], next: string | undefined) => void;

/** What a node tells, once a second, to whoever watches it. */
export interface LiveSource {
  /** Returns what ends it; undefined: too many watch already. */
  watch(watcher: LiveWatcher): (() => void) | undefined;
}

/** The Admin service of one node, from outside. Every call rejects with a FulcrumError. */
export interface AdminCalls {
  status(timeoutMs: number): Promise<NodeReport>;
  /** Resolves with the last step; ending the call, as by its timeout, does not end the change. */
  changePolicy(policy: Policy, timeoutMs: number, hear?: (step: PolicyStep) => void): Promise<PolicyStep>;
  /** A page of the node's conflict ledger, after the name `after`; '': from the beginning. */
  conflicts(after: string, limit: number, timeoutMs: number): Promise<ConflictPage>;
  /** What the cluster holds under the first of these keys, of which the node is a home replica. */
  records(keys: readonly string[], timeoutMs: number): Promise<RecordReport>;
  /** Resolves once the cluster has taken it on. */
  changeMembers(change: MemberChange, timeoutMs: number): Promise<void>;
  users(timeoutMs: number): Promise<UserReport>;
  /** Resolves with the token of a user that was added or has another one now; else ''. */
  changeUser(change: UserChange, timeoutMs: number): Promise<string>;
  close(): void;
}

export interface RecordReport {
  /** Records as nodes keep them on disk, in the order of the keys; empty where there is no value. */
  readonly records: readonly Uint8Array[];
  /** The node's clock. */
  readonly clock: Micros;
  /** Home replicas without which one of the keys was read. */
  readonly missing: readonly string[];
}

/** The users as one node knows them. */
export interface UserReport {
  readonly users: readonly (Grants & { readonly name: string })[];
  /** Nobody is asked who he is. */
  readonly isOpen: boolean;
  /** When a majority last said so, in milliseconds since 1970. */
  readonly confirmedAtMs: number;
}

/** What one node knows of the members, and its own part in their change. */
export interface MemberReport extends Standing, Membership {
  /** Rises with every change; the higher one holds. */
  readonly epoch: number;
  /** Addresses of every node, those included that come or go. */
  readonly addresses: Readonly<{ [node: string]: MemberAddress }>;
  /** What was asked for and is not reached yet; null: nothing. */
  readonly goal: Membership | null;
  /** Where keys are going now; null: nowhere. */
  readonly next: Membership | null;
  /** Whether nodes that give keys up do not vote for them any more; before that, others only copy. */
  readonly isSettling: boolean;
  /** Share of its part in this step that the node has done, 0 to 1. */
  readonly moved: number;
  /** Nodes whose loss was accepted, and that do not vote yet. */
  readonly lost: readonly string[];
}

/** What one node says of itself. */
export interface NodeReport extends Editions {
  readonly cluster: string;
  readonly node: string;
  /** 64 random bits drawn when the process started, as 16 hexadecimal digits. */
  readonly incarnation: string;
  readonly replicas: number;
  readonly nodes: readonly NodeAddress[];
  /** The other nodes that it can reach now, by name. */
  readonly reachable: readonly string[];
  readonly ready: boolean;
  readonly members: MemberReport;
  readonly policy: Policy;
  /** Rises with every change of the policy; the higher one holds. */
  readonly policyEpoch: number;
  /** Whether receipts claim what the policy promises: not while a stronger one is being settled. */
  readonly policySettled: boolean;
  /**
   * Share of what has to be settled for a stronger policy that the node has done, 0 to 1; 1 where nothing has to be.
   */
  readonly settlingProgress: number;
  readonly peers: readonly Omit<PeerStats, 'phi' | 'heardMsAgo' | 'queuedBytes'>[];
  /** `comparing` is empty where it compares with nobody. */
  readonly repair: Omit<RepairStats, 'comparing' | 'mended'> & { readonly comparing: string };
}

/** How a change of the policy goes; the last one is `done` or `refused`. */
export interface PolicyStep {
  readonly phase: 'announcing' | 'settling' | 'done' | 'refused';
  /** Policy of the node that was asked. */
  readonly policy: Policy;
  readonly policyEpoch: number;
  /** Nodes that have not done yet what the phase asks of them. */
  readonly waitingFor: readonly string[];
  /** Share of the work that is done, 0 to 1. */
  readonly settledShare: number;
  /** Keys whose copies differed. */
  readonly keys: number;
  /** Empty unless it was refused. */
  readonly reason: string;
}

/** One of the two writes of a conflict. */
export interface ReportedSide {
  /** Opaque, as in receipts. */
  readonly version: string;
  /** The node that coordinated the write, or the client that minted it. */
  readonly writer: string;
  readonly writtenAtMs: number;
  /** Undefined: a deletion, or a value too long to be kept whole. */
  readonly value: unknown;
  readonly deleted: boolean;
  /** Length of the whole value. */
  readonly valueBytes: number;
}

/** A write that was acknowledged, or may have been, and that another one took the place of without knowing it. */
export interface ReportedConflict {
  readonly key: string;
  readonly discarded: ReportedSide;
  readonly winner: ReportedSide;
  /** False: the winner may have been made knowing the discarded write. */
  readonly certain: boolean;
  /** The nodes that held the discarded write: its side of a partition. */
  readonly heldBy: readonly string[];
  readonly seenAtMs: number;
}

export interface ConflictPage {
  readonly conflicts: readonly ReportedConflict[];
  /** Where the next page begins; empty: there is none. */
  readonly next: string;
}
