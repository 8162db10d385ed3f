import type { DiskStats } from '../core/live/node-stats.js';
import type { Layout } from '../core/members/rebalance-plan.js';
import type { ProcessId } from '../core/register/ballot.js';
import type { Policy, PolicyState } from '../core/policy.js';
import type { Clock } from '../ports/clock.js';
import type { OwnerWriteCodec, MetadataCodec, RecordCodec } from '../ports/codecs.js';
import type { DiskSpace } from '../ports/disk-space.js';
import type { Log } from '../ports/log.js';
import type { PeerTransport } from '../ports/peers.js';
import type { Random } from '../ports/random.js';
import type { LoggedStore } from '../ports/store.js';
import type { TransferLimits } from './repair/transfer-throttle.js';
import type { PersistentMetadata } from './replica/persistent-metadata.js';

/** Configuration and dependencies of a node. */
export interface NodeOptions {
  readonly self: ProcessId;
  readonly cluster: {
    readonly name?: string;
    readonly nodes: readonly string[];
    readonly replicas: number;
    readonly policy: Policy;
    readonly addresses: Layout['addresses'];
  };
  readonly clock: Clock;
  readonly random: Random;
  readonly store: LoggedStore;
  /** Reports the disk use of `store`. */
  readonly diskStats?: () => DiskStats;
  /** The space left for `store`. Default: unlimited. */
  readonly diskSpace?: DiskSpace | undefined;
  readonly transport: PeerTransport;
  readonly log: Log;
  readonly cacheBytesMax: number;
  /** Shrinks the leaf index cache and the limits on requests in flight, for a small container. Default: 1. */
  readonly memoryScale?: number | undefined;
  /** How many created keys the replica remembers for scans. Only tests set it. */
  readonly createdKeysMax?: number | undefined;
  /** The lengths of a key's operation window and of its history. Only tests set them. */
  readonly windowSize?: number | undefined;
  readonly historyEntriesMax?: number | undefined;
  /** False makes a replica coordinate every write that it receives. Only tests set it, to make coordinators compete. */
  readonly forwardsWrites?: boolean | undefined;
  /** True makes the node ignore its peers' clocks for ballots. Only tests set it. */
  readonly trustsOwnClock?: boolean | undefined;
  readonly metadataCodec: MetadataCodec;
  readonly ownerWriteCodec: OwnerWriteCodec;
  readonly recordCodec: RecordCodec;
  /** False makes the node prepare every key that it does not own. Only tests set it. */
  readonly makesClaims?: boolean | undefined;
  readonly transferLimits?: TransferLimits | undefined;
  /** The time between background scrubs. Default: no background scrub. */
  readonly scrubPeriodMs?: number | undefined;
  /** Called when a scrub finds damage that hides ballots. The node must halt and recover the whole store. */
  readonly onStoreDamage?: ((what: string, cause?: unknown) => void) | undefined;
  readonly tombstoneGraceMs?: number;
  /** Fraction of requests sampled to measure what other consistency levels would have returned. Default: 0. */
  readonly counterfactualShare?: number | undefined;
  /** Called when the policy changes, and when the guarantees of a stronger policy take effect. */
  readonly onPolicyState?: (policyState: PolicyState) => void;
  /** Persistent metadata, loaded from the store. */
  readonly memory: PersistentMetadata;
  /** Whether the local startup checks found no sign of lost data. */
  readonly isWalIntact: boolean;
  /** Called when clients need a new handshake: the placement of keys may have changed, or the time has jumped. */
  readonly onLayout?: () => void;
  /** Called when a node has been set aside as slow, or has returned, which clients must learn too. */
  readonly onSlowNode?: () => void;
  /** Called once this node is decommissioned and a majority of the remaining nodes knows it. */
  readonly onRemoved: () => void;
  /** Called when this node becomes a voter. */
  readonly onVote?: () => void;
  /** Called when a peer reports that this node has lost data. The process must restart and recover as a learner. */
  readonly onDataLoss: (lossEvidence: string) => void;
  /** Called on a disk failure or a violated invariant. The node must not write or reply again. */
  readonly onFatal: (error: Error) => void;
}
