/**
 * Repairs one key by sending the newer record to the stale replica in a Paxos accept message. If the replica has
 * promised a higher ballot, runs a consensus round that rewrites the current value instead (docs/protocol.md rules 16
 * and 19).
 */
import { compareBallots, NO_BALLOT, type Ballot } from '../../core/register/ballot.js';
import type { RepairSeed } from '../../core/register/adopt-state.js';
import type { TransferredRecord } from '../../core/register/replica-catch-up.js';
import { TOTAL_TIMEOUT_MS } from '../../core/defaults.js';
import type { Ring } from '../../core/placement/ring.js';
import type { State } from '../../core/register/state.js';
import { requestFromPeer, requestFromReplica } from '../requests/peer-request.js';
import type { PeerAnswer } from '../peers/pending-replies.js';
import { holdsData, isClusterMetadata } from '../replica/space-policy.js';
import { SlowPath } from '../requests/slow-path.js';
import { buildRepairAccept } from '../requests/key-replicas.js';
import type { ConsensusContext } from '../requests/coordinator-context.js';
import type { RepairContext } from './context.js';

export class KeyRepair {
  /**
   * Numbers of records sent to peers (`pushed`), fetched from peers (`pulled`) and repaired by a consensus round
   * (`settled`).
   */
  readonly counts = { pushed: 0, pulled: 0, settled: 0 };

  constructor(
    private readonly context: RepairContext & ConsensusContext,
    private readonly ring: Ring,
  ) {}

  /** Sends the local record to a peer. `done` receives true if the peer ends up with that record or a newer one. */
  push(peer: string, key: string, done: (isRepaired: boolean) => void): void {
    this.context.replica.readable(key, ({ accepted, state }) => {
      if (state === null || state.isDamaged) return done(state === null);
      if (holdsData(state) && this.context.space.isFullAt(peer) && !isClusterMetadata(key)) return done(false);
      const message = buildRepairAccept(this.context.clock, key, accepted, state);
      requestFromReplica(this.context, peer, message, (reply) => {
        if (reply?.kind === 'accepted') this.counts.pushed += 1;
        this.#settleIfBlocked(key, accepted, reply, done);
      });
    });
  }

  /**
   * Delivers a record to a replica. If the replica has promised a higher ballot, asks it to run a consensus round with
   * the record as a candidate value.
   */
  handOff(peer: string, key: string, { ballot, state }: RepairSeed, done: (isThere: boolean) => void): void {
    const context = this.context;
    requestFromReplica(context, peer, buildRepairAccept(context.clock, key, ballot, state), (reply) => {
      const isThere =
        reply?.kind === 'accepted' || (reply?.kind === 'nack' && compareBallots(reply.accepted, ballot) >= 0);
      if (isThere || reply?.kind !== 'nack') return done(isThere);
      requestFromPeer(context, peer, { kind: 'settle', key, ballot, state }, 'settled', (answer) => {
        done(answer?.settled === true);
      });
    });
  }

  /** Fetches a peer's record. `done` receives true if this node ends up with that record or a newer one. */
  pull(peer: string, key: string, done: (isRepaired: boolean) => void): void {
    // The peer still pushes its tombstones to a full node.
    if (this.context.space.isFull) return done(false);
    const message = { kind: 'read', key, known: NO_BALLOT } as const;
    requestFromReplica(this.context, peer, message, (reply) => {
      if (reply?.kind === 'found' && reply.state !== null)
        this.#acceptLocally(peer, key, reply.accepted, reply.state, done);
      else done(reply?.kind === 'found');
    });
  }

  /**
   * Makes the key's replicas agree by rewriting its newest value in a consensus round. This node must be a replica
   * (docs/protocol.md rule 16). With `requiresAll`, every replica must take part, not only a majority (rule 19).
   */
  settle(key: string, seed: RepairSeed | undefined, done: (settled: boolean) => void, requiresAll = false): void {
    this.settled(key, seed, (record) => done(record !== undefined), requiresAll);
  }

  /**
   * Makes the key's replicas agree, like {@link settle}, and passes the agreed record to `done`, or undefined on
   * failure.
   */
  settled(
    key: string,
    seed: RepairSeed | undefined,
    done: (record: TransferredRecord | undefined) => void,
    requiresAll = false,
  ): void {
    const replicas = this.ring.replicasOf(key);
    const { self, clock } = this.context;
    if (!replicas.includes(self.node)) return done(undefined);
    const promises = requiresAll ? replicas.length : undefined;
    const deadlineMs = clock.monotonicMs() + TOTAL_TIMEOUT_MS;
    const plan = { key, replicas, seed, requiredReplica: self.node, promises, waitForAll: true, deadlineMs };
    new SlowPath(this.context, plan, (proposer) => {
      if (proposer === undefined || proposer.failure !== undefined) return done(undefined);
      const { ballot, state } = proposer.chosen;
      done({ accepted: ballot, state, maxOpTime: Math.max(proposer.maxOpTime, state.opTimeMax) });
    }).start();
  }

  #acceptLocally(peer: string, key: string, ballot: Ballot, state: State, done: (isRepaired: boolean) => void): void {
    const { replica, clock } = this.context;
    const onReply = (_: number, _from: string, reply: PeerAnswer): void => {
      if (reply.kind === 'accepted') this.counts.pulled += 1;
      this.#settleIfBlocked(key, ballot, reply, done, { ballot, state });
    };
    replica.handle(buildRepairAccept(clock, key, ballot, state), { onReply }, 0, peer);
  }

  /**
   * Repairs the key with a consensus round if the replica rejected the copied record because it had promised a higher
   * ballot.
   */
  #settleIfBlocked(
    key: string,
    ballot: Ballot,
    reply: PeerAnswer | undefined,
    done: (isRepaired: boolean) => void,
    seed?: RepairSeed,
  ): void {
    if (reply?.kind !== 'nack' || compareBallots(reply.accepted, ballot) >= 0) {
      done(reply?.kind === 'accepted' || reply?.kind === 'nack');
      return;
    }
    this.settle(key, seed, (settled) => {
      if (settled) this.counts.settled += 1;
      done(settled);
    });
  }
}
