/** The newest state that a session has seen of each key it has read or written. */
import { compareBallots, isNoBallot, type Micros } from '../../core/register/ballot.js';
import { isCreatedAfterBallot } from '../../core/session/seen-state.js';
import type { MutateReply, ValueReply } from '../../core/requests/request.js';
import { isFound } from '../../core/requests/request.js';
import { hashOfKey, type KeyHash, type SeenKeyState } from '../../core/session/session-token.js';
import { NO_VERSION, sameVersion } from '../../core/register/version.js';

/**
 * Returns whether the reply is at least as new as the session's state of the key. A missing record is as new as a
 * deletion. A value that the session saw expire is rejected, even if a node with a slower clock still returns it.
 */
export function isAtLeastAsNew(seenState: SeenKeyState | undefined, reply: ValueReply): boolean {
  if (seenState?.absent !== true) return reply.behind === undefined;
  if (reply.behind !== undefined) return isNoBallot(reply.accepted);
  if (!isFound(reply)) return true;
  const { accepted, version } = seenState;
  return sameVersion(version, NO_VERSION)
    ? compareBallots(reply.accepted, accepted) > 0 && isCreatedAfterBallot(reply.version, accepted)
    : !sameVersion(reply.version, version);
}

export class SeenVersions {
  readonly all: Map<KeyHash, SeenKeyState>;

  constructor(private readonly fromToken: ReadonlyMap<KeyHash, SeenKeyState>) {
    this.all = new Map(fromToken);
  }

  get size(): number {
    return this.all.size;
  }

  /** Returns the time of the key's state if only the token vouches for that state. */
  unconfirmedTimeOf(key: string): Micros | undefined {
    const state = this.of(key);
    if (state === undefined || state !== this.fromToken.get(hashOfKey(key))) return undefined;
    return Math.max(state.accepted.time, state.version.time);
  }

  of(key: string): SeenKeyState | undefined {
    return this.all.get(hashOfKey(key));
  }

  forget(key: string): void {
    this.all.delete(hashOfKey(key));
  }

  /** Records the reply to a successful session read. */
  sawValue(key: string, reply: ValueReply): void {
    this.#recordIfNewer(key, { accepted: reply.accepted, version: reply.version, absent: !isFound(reply) });
  }

  /**
   * Records an acknowledged write, so that the session's later reads reflect it. Writes that already lost to a newer
   * write or reached every replica need no tracking. Returns false if the session has seen a newer state of the key,
   * which will overwrite this write.
   */
  wrote(key: string, isDelete: boolean, reply: MutateReply, replicas: number): boolean {
    const { accepted, version, receipt } = reply;
    if (receipt.superseded) return true;
    const known = this.of(key);
    if (known !== undefined && compareBallots(accepted, known.accepted) < 0) return false;
    if (receipt.level === 'ALL' && !receipt.degraded && receipt.acks >= replicas) this.forget(key);
    else this.#recordIfNewer(key, { accepted, version, absent: isDelete });
    return true;
  }

  #recordIfNewer(key: string, seenState: SeenKeyState): void {
    if (isNoBallot(seenState.accepted)) return;
    const hash = hashOfKey(key);
    const known = this.all.get(hash);
    const order = known === undefined ? 1 : compareBallots(seenState.accepted, known.accepted);
    if (order > 0) this.all.set(hash, seenState);
    // Two states of a key share a Paxos ballot if the value has since expired, or if two writes were committed in one
    // batch.
    else if (order === 0) this.all.set(hash, seenState.absent ? { ...known!, absent: true } : seenState);
  }
}
