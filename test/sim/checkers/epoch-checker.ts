/**
 * Checks changes of the cluster's consistency policy (docs/protocol.md rule 19, invariant 11). Each change increments
 * an epoch number. Nodes must reject messages from other epochs and persist an epoch before announcing it. A stronger
 * policy may take effect only after a majority holds every write that any replica accepted under the old policy.
 */
import { compareBallots, maxBallot, NO_BALLOT, type Ballot } from '../../../src/core/register/ballot.js';
import { majority } from '../../../src/core/level.js';
import type { PolicyState } from '../../../src/core/policy.js';
import type { RepairReply } from '../../../src/core/repair/repair-message.js';
import { decodeMetadata, METADATA_ENTRIES_MAX } from '../../../src/node/replica/persistent-metadata.js';
import type { ReplyFrame, RequestFrame } from '../../../src/ports/peers.js';
import type { Durable } from '../cluster/durable.js';
import { NO_PLACEMENT, type ReplicaPlacement } from '../cluster/replica-placement.js';
import { Violation } from './violation.js';
import { formatBallot } from './transcript.js';

type DiskOf = (node: string) => Durable;

export class EpochChecker {
  #placement = NO_PLACEMENT;
  /** The ballots that each replica had durably accepted when it switched policy, by epoch, node and key. */
  readonly #held = new Map<number, Map<string, ReadonlyMap<string, Ballot>>>();
  readonly #settled = new Set<number>();
  /** The node and epoch pairs already recorded, so that resuming a policy change does not count as another switch. */
  readonly #switched = new Set<string>();

  use(placement: ReplicaPlacement): void {
    this.#placement = placement;
  }

  /** Stops tracking the ballots of a node that lost its disk. */
  forgot(node: string): void {
    for (const held of this.#held.values()) held.delete(node);
  }

  policyStateChanged(node: string, { epoch, settled }: PolicyState, diskOf: DiskOf): void {
    if (!settled) this.#recordHeld(node, epoch, diskOf);
    else if (this.#held.has(epoch) && !this.#settled.has(epoch)) {
      this.#settled.add(epoch);
      for (const key of this.#placement.keys) this.#isSettled(epoch, key, diskOf);
    }
  }

  /** Checks that a node rejected a peer's request if the two nodes had different policy versions (epochs). */
  answered(
    node: string,
    request: Exclude<RequestFrame, { kind: 'forward' | 'repair' }>,
    frame: ReplyFrame,
    epoch: number,
  ): void {
    if (request.epochs.policy === epoch) return;
    const isRefused =
      (frame.kind === 'replies' && frame.replies.every(({ kind }) => kind === 'refused')) ||
      (frame.kind === 'agreed' && frame.exceptions.length === request.messages.length);
    if (isRefused) return;
    const what = `${node}, at epoch ${epoch}, answers a ${request.kind} of epoch ${request.epochs.policy}`;
    throw new Violation('frames from another epoch are rejected', what);
  }

  replied(node: string, replies: readonly RepairReply[], disk: Durable): void {
    for (const reply of replies) {
      // Skip the durability check for membership replies from non-voting nodes, which are not yet allowed to write to
      // disk.
      const told =
        reply.kind === 'membership' && reply.votes
          ? reply.config
          : reply.kind === 'policy'
            ? reply.policyState
            : undefined;
      if (told === undefined) continue;
      const { policyState, membershipConfig } = decodeMetadata(disk.metadata('meta', METADATA_ENTRIES_MAX), 'PC/EC');
      const { epoch } = reply.kind === 'membership' ? membershipConfig : policyState;
      if (epoch >= told.epoch) continue;
      const what = `${node} announced epoch ${told.epoch}, but its disk has ${epoch}`;
      throw new Violation('an epoch is durable before it is announced', what);
    }
  }

  #recordHeld(node: string, epoch: number, diskOf: DiskOf): void {
    if (this.#switched.has(`${node} ${epoch}`)) return;
    this.#switched.add(`${node} ${epoch}`);
    const held = this.#held.get(epoch) ?? new Map<string, ReadonlyMap<string, Ballot>>();
    this.#held.set(epoch, held);
    const keys = this.#placement.keys.filter((key) => this.#placement.of(key).includes(node));
    held.set(node, new Map(keys.map((key) => [key, diskOf(node).synced(key)?.accepted ?? NO_BALLOT])));
  }

  #isSettled(epoch: number, key: string, diskOf: DiskOf): void {
    const held = [...(this.#held.get(epoch)?.values() ?? [])]
      .map((ballots) => ballots.get(key) ?? NO_BALLOT)
      .reduce(maxBallot, NO_BALLOT);
    const replicas = this.#placement.of(key);
    const holding = replicas.filter((replica) => {
      const { floor } = diskOf(replica);
      return compareBallots(maxBallot(diskOf(replica).synced(key)?.accepted ?? NO_BALLOT, floor), held) >= 0;
    });
    if (holding.length >= majority(replicas.length)) return;
    const what = `the policy change of epoch ${epoch} is marked as complete, but ballot ${formatBallot(held)} of ${key} is not on a majority: it is held by ${holding.join() || 'no replica'}`;
    throw new Violation('a stronger policy takes effect only after the replicas are synchronized', what);
  }
}
