/** Protects the data of a key range that loses a replica in a rebalance (docs/protocol.md rule 18). */
import { NO_BALLOT } from '../../../core/register/ballot.js';
import type { KeyRepair } from '../../repair/key-repair.js';
import type { TransferThrottle } from '../../repair/transfer-throttle.js';
import { buildRepairAccept } from '../../requests/key-replicas.js';
import type { MembershipContext } from '../context.js';
import { requestFromReplica } from '../../requests/peer-request.js';
import type { DifferingKeys } from './differing-keys.js';
import type { SyncDone, SyncKey, SyncTask } from './sync-task.js';

interface RangeHandoffDeps {
  readonly context: MembershipContext;
  readonly keyRepair: KeyRepair;
  readonly throttle: TransferThrottle;
  readonly differing: DifferingKeys;
}

export class RangeHandoff {
  constructor(private readonly deps: RangeHandoffDeps) {}

  /** For a voter that stays: makes the voters, including this node, agree on each key. */
  reconcileVoters(task: SyncTask, done: SyncDone): void {
    const { differing, keyRepair } = this.deps;
    if (!differing.isReady) return done(false);
    const settleKey = this.#throttled((key, settled) => keyRepair.settle(key, undefined, settled));
    differing.aheadLocally(task, settleKey, (isComplete) => {
      if (!isComplete) return done(false);
      differing.aheadOnPeer(task, settleKey, (epoch) =>
        epoch === undefined ? done(false) : differing.inTrees(task, 'all', settleKey, done),
      );
    });
  }

  /** For a leaving replica: sends the records that only it has. Writes that lose go into the peer's conflict ledger. */
  handOff(task: SyncTask, done: SyncDone): void {
    const { differing } = this.deps;
    if (!differing.isReady) return done(false);
    const sendKey = this.#throttled((key, sent) => this.#send(task.peer, key, sent));
    differing.inTrees(task, 'all', sendKey, done);
  }

  /** A peer throttles only record fetches, so work that fetches nothing is throttled here to protect the clients. */
  #throttled(syncKey: SyncKey): SyncKey {
    return (key, done) => this.deps.throttle.run(() => syncKey(key, done));
  }

  #send(peer: string, key: string, done: SyncDone): void {
    const { context, keyRepair } = this.deps;
    context.replica.readable(key, ({ accepted, state }) => {
      // The other replicas have settled the key, so a damaged record can only be a write that they never had.
      if (state === null || state.isDamaged) return done(true);
      keyRepair.handOff(peer, key, { ballot: accepted, state }, (isThere) => {
        if (!isThere) return done(false);
        const late = { ...buildRepairAccept(context.clock, key, accepted, state), base: NO_BALLOT };
        requestFromReplica(context, peer, late, (reply) => done(reply !== undefined));
      });
    });
  }
}
