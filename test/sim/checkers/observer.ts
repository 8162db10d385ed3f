/** Hooks for observing the disk writes, frames and client replies of a simulated cluster. */
import type { Ballot } from '../../../src/core/register/ballot.js';
import type { ReplicaRecord } from '../../../src/core/register/register.js';
import type { PolicyState } from '../../../src/core/policy.js';
import type { Reply, Request } from '../../../src/core/requests/request.js';
import type { Heartbeat, ReplyFrame, RequestFrame } from '../../../src/ports/peers.js';

/** A node's ballot floor (the ballot that any new record must exceed) before and after a disk write. */
export interface Floors {
  readonly before: Ballot;
  readonly after: Ballot;
}

export interface Observer {
  /** Called when a record change becomes durable. `after` is null if the record was removed. */
  synced(
    node: string,
    key: string,
    before: ReplicaRecord | undefined,
    after: ReplicaRecord | null,
    floors: Floors,
  ): void;
  /** Called when a node's disk is wiped or restored from a snapshot. */
  forgot(node: string): void;
  requested(from: string, to: string, frame: RequestFrame | Heartbeat): void;
  /** Called when a node replies to a peer. `epoch` is the node's policy epoch when the request arrived. */
  replied(from: string, to: string, request: RequestFrame | Heartbeat, frame: ReplyFrame, epoch: number): void;
  /** Called when a node replies to a client. */
  answered(node: string, request: Request, reply: Reply): void;
  /** Called when a node switches consistency policy, and when the replica synchronization for that switch completes. */
  policyStateChanged(node: string, policyState: PolicyState): void;
}

const ignore = (): void => undefined;

/** For simulations that make their own assertions. */
export const NULL_OBSERVER: Observer = {
  synced: ignore,
  forgot: ignore,
  requested: ignore,
  replied: ignore,
  answered: ignore,
  policyStateChanged: ignore,
};
