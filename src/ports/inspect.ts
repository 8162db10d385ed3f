/** The data of Admin.Inspect, which reports one node's copy of a key. */
import type { MemberAddress } from '../core/members/rebalance-plan.js';
import type { ReportedCopy, ReportedLock } from '../core/live/replica-comparison.js';
import type { ReplicaRecord } from '../core/register/register.js';

/** A key's placement and local record, as the node knows them. */
export interface LocalCopy {
  readonly voters: readonly string[];
  /** Nodes that are receiving the key in a rebalance. */
  readonly learners: readonly string[];
  readonly addresses: Readonly<Record<string, MemberAddress>>;
  readonly record: ReplicaRecord;
}

export interface InspectReport {
  readonly node: string;
  readonly replicas: readonly { readonly node: string; readonly address: string; readonly isLearner: boolean }[];
  /** Null if the node has no record of the key. */
  readonly copy: ReportedCopy | null;
  /** Set while a transaction locks the node's copy, even of an absent key. */
  readonly lock?: ReportedLock | undefined;
}
