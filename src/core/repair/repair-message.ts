/**
 * Background messages between nodes: repair, tombstone collection, and policy and membership changes. Rule numbers
 * refer to docs/protocol.md.
 */
import type { AcknowledgedWrite } from '../live/acknowledged-writes.js';
import type { Ballot, Micros } from '../register/ballot.js';
import type { TimedWrite } from '../live/peer-latency-samples.js';
import type { KeyBallot } from './merkle-comparison.js';
import type { PolicyState } from '../policy.js';
import type { StreamedRecord, TransferredRecord } from '../register/replica-catch-up.js';
import type { RangeMessage, RangeReply } from '../scan/range-rows.js';
import type { State } from '../register/state.js';
import type { VoterId, MembershipConfig } from '../members/membership-config.js';

/** A record's metadata, without its value (rule 17). */
export interface Inspection {
  readonly promised: Ballot;
  readonly accepted: Ballot;
  readonly isTombstone: boolean;
  readonly maxOpTime: Micros;
}

export type RepairRequest =
  | { readonly kind: 'inspect'; readonly key: string }
  /** Purge the key's tombstone if it still has ballot `accepted` and is older than `before` (rule 17). */
  | { readonly kind: 'collect'; readonly key: string; readonly accepted: Ballot; readonly before: Micros }
  /** Store this write as a hint for the unreachable replica `target`. */
  | {
      readonly kind: 'hint';
      readonly target: string;
      readonly key: string;
      readonly ballot: Ballot;
      readonly state: State;
    }
  /**
   * Ask a replica to run a consensus round that commits this state, or the replicas' own if that is newer (rule 16).
   */
  | { readonly kind: 'settle'; readonly key: string; readonly ballot: Ballot; readonly state: State }
  /** Request the root digests of these Merkle trees. */
  | { readonly kind: 'roots'; readonly groups: readonly string[] }
  | { readonly kind: 'children'; readonly group: string; readonly level: number; readonly nodes: readonly number[] }
  /** Request the keys and accepted ballots in these Merkle leaves. */
  | { readonly kind: 'leaves'; readonly group: string; readonly leaves: readonly number[] }
  /** Like `leaves`, but only for the keys with these `hashes` and the receiver's `depth` latest changes per leaf. */
  | {
      readonly kind: 'recent';
      readonly group: string;
      readonly leaves: readonly number[];
      readonly depth: number;
      readonly hashes: readonly number[];
    }
  /** Scan at most `limit` records after the key `after`, and return those of these replica sets (rule 18h). */
  | {
      readonly kind: 'stream';
      readonly groups: readonly string[];
      readonly after: string;
      readonly limit: number;
      readonly bytesMax: number;
    }
  /** Reconcile all divergent keys for this policy epoch. The sender polls until the work is done (rule 19). */
  | { readonly kind: 'barrier'; readonly epoch: number }
  /** Send the sender's policy status and request the receiver's. */
  | { readonly kind: 'policy'; readonly policyState: PolicyState }
  /** Request the recent writes to this key that the receiver acknowledged as coordinator. */
  | { readonly kind: 'acknowledged'; readonly key: string }
  /** Exchange membership configurations, and ask whether the sender's WAL shows signs of data loss (rule 2). */
  | {
      readonly kind: 'membership';
      readonly config: MembershipConfig;
      readonly votes: boolean;
      /** Always set and never read. Without it, a node of release 0.6.0 refuses transactions (rule T13b). */
      readonly isNewCluster?: true | undefined;
    }
  /** Make this node a learner or, if `hasSynced`, promote it to voter (rule 18). */
  | { readonly kind: 'exchange'; readonly voterId: VoterId; readonly hasSynced: boolean }
  /** Request the receiver's rebalance progress in this membership epoch (rules 18c to 18e). */
  | { readonly kind: 'moved'; readonly epoch: number }
  /**
   * List the keys after `after` whose promised ballot or operation timestamp is newer than their accepted state (rule
   * 18h).
   */
  | { readonly kind: 'ahead'; readonly after: string; readonly epoch: number }
  /** Fetch a full record. With `settled`, a majority must first hold it with no higher promise (rule 18c). */
  | { readonly kind: 'record'; readonly key: string; readonly settled: boolean };

/** A request that travels in a `repair` frame. A replica checks the epochs only for a range read. */
export type BackgroundMessage = RepairRequest | RangeMessage;

/** The requests that concern membership and recovery, or whose replies depend on the membership epoch. */
export type MemberRequest = Extract<
  RepairRequest,
  { readonly kind: 'membership' | 'exchange' | 'moved' | 'ahead' | 'record' | 'inspect' }
>;

export type RepairReply =
  /** `epoch` is the membership epoch in which the record was read. */
  | ({ readonly kind: 'inspected'; readonly epoch: number } & Inspection)
  | { readonly kind: 'collected'; readonly removed: boolean }
  | { readonly kind: 'hinted'; readonly kept: boolean }
  | { readonly kind: 'settled'; readonly settled: boolean }
  | { readonly kind: 'policy'; readonly policyState: PolicyState }
  | { readonly kind: 'barrier'; readonly done: boolean; readonly permille: number; readonly keys: number }
  | { readonly kind: 'digests'; readonly digests: Uint32Array }
  | { readonly kind: 'keys'; readonly keys: readonly KeyBallot[] }
  /** `remainders` holds the digest of each requested leaf without the listed keys. */
  | { readonly kind: 'recent'; readonly keys: readonly KeyBallot[]; readonly remainders: Uint32Array }
  | {
      readonly kind: 'records';
      readonly records: readonly StreamedRecord[];
      /** The last key scanned; null at the end of the store. */
      readonly through: string | null;
      /** The records scanned for this page, including those of other replica sets. */
      readonly scanned: number;
      /** How many of the scanned records, and of all stored records, have a value. They measure progress. */
      readonly scannedValues: number;
      readonly storedValues: number;
    }
  /** The recently acknowledged writes, and the replica delays of the node's last sampled write. */
  | {
      readonly kind: 'acknowledged';
      readonly writes: readonly AcknowledgedWrite[];
      readonly timed: TimedWrite | null;
    }
  /** `lossEvidence` describes evidence that the requester lost data; it is empty if there is none. */
  | {
      readonly kind: 'membership';
      readonly config: MembershipConfig;
      readonly votes: boolean;
      readonly lossEvidence: string;
      /** As in the request. */
      readonly isNewCluster?: true | undefined;
    }
  /** Rebalance progress, from 0 to 1000. */
  | { readonly kind: 'moved'; readonly permille: number }
  /**
   * A sorted page of keys. `floor` is an upper bound on the ballots of the tombstones that the responder has purged.
   */
  | { readonly kind: 'ahead'; readonly keys: readonly string[]; readonly more: boolean; readonly floor: Ballot }
  | ({ readonly kind: 'record' } & TransferredRecord)
  | RangeReply
  /** The node cannot serve the request at the moment. */
  | { readonly kind: 'declined'; readonly reason: string };

/** Returns a higher epoch that is unique to this node, so that concurrent changes never share an epoch. */
export function epochAfter(epoch: number, self: string, peers: readonly string[]): number {
  const nodes = [self, ...peers].sort();
  return (Math.floor(epoch / nodes.length) + 1) * nodes.length + nodes.indexOf(self);
}
