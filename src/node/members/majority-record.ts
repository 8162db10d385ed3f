/** Finds the record of a key that a majority of its voters agrees on (docs/protocol.md rule 18c). */
import { isDamaged } from '../../core/register/damaged-record.js';
import { majority } from '../../core/level.js';
import { isNoBallot, sameBallot } from '../../core/register/ballot.js';
import type { TransferredRecord } from '../../core/register/replica-catch-up.js';
import type { Inspection } from '../../core/repair/repair-message.js';
import type { Ring } from '../../core/placement/ring.js';
import { requestFromPeer } from '../requests/peer-request.js';
import { forEachLimited } from '../../core/util/for-each-limited.js';
import type { KeyRepair } from '../repair/key-repair.js';
import type { MembershipContext } from './context.js';

export interface MajorityRecordDeps {
  readonly context: MembershipContext;
  readonly ring: Ring;
  readonly keyRepair: KeyRepair;
  /** Returns the membership epoch. Replies from other epochs are ignored. */
  readonly epoch: () => number;
}

const ROUNDS_MAX = 3;

/**
 * Passes the key's record to `done` once a majority of replicas, including this one, has accepted it and promised no
 * higher ballot. If they disagree, runs a consensus round that rewrites the current value. Passes undefined if they
 * cannot agree yet.
 */
export function readSettledRecord(
  deps: MajorityRecordDeps,
  key: string,
  done: (record: TransferredRecord | undefined) => void,
  rounds = ROUNDS_MAX,
): void {
  const { context, ring, keyRepair, epoch } = deps;
  const replicas = ring.replicasOf(key);
  context.replica.durable(key, ({ promised, accepted, state, maxOpTime }) => {
    const others = replicas.filter((replica) => replica !== context.self.node && context.links.canSend(replica));
    const agreeing: Inspection[] = [];
    // A key with no record never counts as agreed. For such a key, the consensus round below writes a tombstone that
    // the replicas can agree on. It also replaces a damaged record.
    const isSettledLocally = !isNoBallot(accepted) && sameBallot(promised, accepted) && !isDamaged({ state });
    let isDone = false;
    const judge = (haveAllAnswered: boolean): void => {
      const isSettled = isSettledLocally && agreeing.length + 1 >= majority(replicas.length);
      if (isDone || (!isSettled && !haveAllAnswered)) return;
      isDone = true;
      if (isSettled)
        return done({ accepted, state, maxOpTime: Math.max(maxOpTime, ...agreeing.map((one) => one.maxOpTime)) });
      if (rounds === 0) return done(undefined);
      const began = epoch();
      keyRepair.settled(key, undefined, (record) => {
        // Use the consensus round's result without comparing the replicas again, because newer writes may already have
        // made them differ.
        if (record !== undefined && epoch() === began) done(record);
        else readSettledRecord(deps, key, done, rounds - 1);
      });
    };
    const inspect = (peer: string, next: () => void): void =>
      requestFromPeer(context, peer, { kind: 'inspect', key }, 'inspected', (found) => {
        const isSame = found?.epoch === epoch() && sameBallot(found.accepted, accepted);
        if (isSame && sameBallot(found.promised, accepted)) agreeing.push(found);
        // Check after every reply, so that a replica with a hung disk cannot delay the majority.
        judge(false);
        next();
      });
    forEachLimited(isSettledLocally ? others : [], Infinity, inspect, () => judge(true));
  });
}
