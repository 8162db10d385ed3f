/**
 * Writes keys that this node does not own in one round trip, and makes it their owner (docs/protocol.md rule 27). With
 * three replicas, this node's promise and one peer's complete the prepare round, so a peer that has no newer state can
 * accept immediately.
 */
import { OPERATION_LIFETIME_MS } from '../../core/defaults.js';
import { isIdempotencyRecordKey, isReservedKey } from '../../core/idempotency/idempotency-record.js';
import { replicasInMask } from '../../core/level.js';
import { compareBallots, maxBallot } from '../../core/register/ballot.js';
import { applyOperations, writesValue } from '../../core/register/mutation.js';
import { needsHistory } from '../../core/register/op-history.js';
import type { AcceptMessage } from '../../core/register/peer-message.js';
import type { ReplicaRecord } from '../../core/register/register.js';
import { State } from '../../core/register/state.js';
import type { MutateRequest } from '../../core/requests/request.js';
import { slotNumber } from '../../core/transaction/slot.js';
import { isOrderedByTime } from '../requests/key-replicas.js';
import type { PendingRequest } from '../requests/pending-request.js';
import { replicaBitOf } from '../requests/request-batch.js';
import { MutationCall } from './mutation-call.js';
import { OneRoundBatch, type OneRoundWrite, type ProposedWrite } from './one-round-batch.js';

interface Claim extends ProposedWrite {
  readonly message: AcceptMessage;
  /** Whether a peer has accepted the state, after which any replica may. */
  isPrepared: boolean;
  /** Bitmask of the peers that refused the claim, and have not been sent an ordinary accept yet. */
  behind: number;
  holdsQueue: boolean;
}

/**
 * The time and the timer ticks after which an unsynced promise shows that the local disk is slow. A sync takes a few
 * event loop iterations, so elapsed time alone would blame the disk for one long iteration.
 */
const SLOW_DISK_MS = 50;
const SLOW_DISK_TICKS = 4;
/** How long a node with a slow disk makes no claims. */
const PAUSE_MS = 1_000;

export class ClaimBatch extends OneRoundBatch<Claim> {
  readonly #epochs = this.context.links.epochs;
  readonly #time = this.context.links.clocks.read();
  readonly #openedAtMs = this.context.clock.monotonicMs();
  #isSent = false;
  #ticks = 0;

  /** Adds a write that is at the head of its key's queue. The batch releases the queue when the write ends. */
  take(pending: PendingRequest<MutateRequest>): boolean {
    const { replica, self, mint, clock, claims, retention, windowSize } = this.context;
    const { key, request } = pending;
    const record = replica.cachedNewest(key);
    if (record === undefined || !this.#mayClaim(pending, record) || !this.#isUncontended(key, record)) return false;
    const parent = record.accepted;
    const base = record.state ?? State.absent(Math.max(replica.floor.time, claims.peerFloor));
    const ballot = mint.mint(key, clock.physicalMicros(), Math.max(request.operation.id.time, parent.time));
    const retained = retention.carriedOver(key, base);
    const lifetime = OPERATION_LIFETIME_MS * 1_000;
    const terms = { ballot, owner: self, now: this.#time.now, windowSize, lifetime, retained };
    const { state, outcomes } = applyOperations(base, [request.operation], terms);
    const outcome = outcomes[0]!;
    if (state === base || (outcome.kind !== 'applied' && outcome.kind !== 'mismatch')) return false;
    if (isOrderedByTime(this.context, key) && !writesValue(outcome)) return false;
    if (!replica.promise(key, ballot)) return false;
    const message = { kind: 'accept', key, ballot, state, base: record.state === null ? undefined : parent } as const;
    const claim = { parent, record: { accepted: ballot, state }, outcome, message };
    this.add(this.rowOf(pending, { ...claim, isPrepared: false, behind: 0, holdsQueue: true }));
    return true;
  }

  #mayClaim({ key, replicas, unreachable }: PendingRequest, { state }: ReplicaRecord): boolean {
    const { self, links, ring, claims } = this.context;
    if (replicas.length !== 3 || unreachable !== 0 || !links.clocks.isSupported) return false;
    if (this.#openedAtMs < claims.pausedUntilMs || links.ranking.isSetAside(self.node)) return false;
    const isRouted =
      links.ranking.coordinator(replicas) === self.node && (!isReservedKey(key) || slotNumber(key) !== undefined);
    return (isRouted || (state === null && isIdempotencyRecordKey(key))) && ring.isAt(key, replicas);
  }

  /** Whether no round is running, and a prepare round would learn no more than the local record has. */
  #isUncontended(key: string, { promised, accepted, state }: ReplicaRecord): boolean {
    const { replica, uncommitted } = this.context;
    if (compareBallots(promised, maxBallot(accepted, replica.floor)) > 0) return false;
    if (state === null) return true;
    const isComplete = !state.blind && state.retained !== null && !needsHistory(state, this.#time.now);
    return isComplete && uncommitted.newest(key) === undefined;
  }

  override tick(nowMs: number): void {
    this.#ticks += 1;
    // The slow path can reach a majority without the local disk.
    if (!this.#isSent && this.#ticks >= SLOW_DISK_TICKS && nowMs >= this.#openedAtMs + SLOW_DISK_MS) {
      this.context.claims.pausedUntilMs = nowMs + PAUSE_MS;
      this.#abandon();
    }
    super.tick(nowMs);
  }

  protected send(): void {
    this.context.replica.whenWritten(() => this.#askPeers());
  }

  #askPeers(): void {
    if (!this.#isSameEpoch) return this.#abandon();
    const waiting = this.rows.filter(({ isAnswered }) => !isAnswered);
    this.#isSent = true;
    this.context.counters.ownerRounds += waiting.length;
    this.ask(this.byPeer(waiting), (rows) => {
      const messages = rows.map(({ write }) => write.message);
      return (id, epochs) => ({ kind: 'claim', id, bulk: this.bulk, epochs, messages });
    });
  }

  /** The local promise and the votes that follow it must belong to one epoch (rule 18a). */
  get #isSameEpoch(): boolean {
    const { policy, config } = this.context.links.epochs;
    return policy === this.#epochs.policy && config === this.#epochs.config;
  }

  #abandon(): void {
    for (const row of this.rows) if (!row.isAnswered) this.fallBack(row);
  }

  protected override except(row: OneRoundWrite<Claim>, from: string): void {
    row.write.behind |= replicaBitOf(row, from);
    super.except(row, from);
  }

  protected override decide(): void {
    if (!this.#isSameEpoch) return this.#abandon();
    this.#acceptLocally(this.rows.filter((row) => row.holding !== 0 && !row.write.isPrepared));
    for (const row of this.rows) {
      const { isPrepared, behind } = row.write;
      if (!isPrepared || behind === 0) continue;
      row.lost &= ~behind;
      row.write.behind = 0;
      for (const peer of replicasInMask(row.pending.replicas, behind)) this.sendState(peer, row);
    }
    super.decide();
  }

  #acceptLocally(rows: readonly OneRoundWrite<Claim>[]): void {
    const { replica, self } = this.context;
    let left = rows.length;
    const countVotes = (): void => {
      for (const row of rows) row.holding |= replicaBitOf(row, self.node) & ~row.lost;
      this.sample(self.node);
      this.decide();
    };
    for (const row of rows) {
      row.write.isPrepared = true;
      replica.acceptClaim(row.write.message, self.node, (taken) => {
        if (!taken) this.vote(row, self.node, false);
        left -= 1;
        if (left === 0) replica.whenWritten(countVotes);
      });
    }
  }

  protected release({ pending, write }: OneRoundWrite<Claim>): void {
    if (!write.holdsQueue) return;
    write.holdsQueue = false;
    this.context.queue.leave(pending.key);
  }

  protected override mayHaveApplied(row: OneRoundWrite<Claim>): boolean {
    return this.#isSent && super.mayHaveApplied(row);
  }

  protected runIndividually(row: OneRoundWrite<Claim>): void {
    const { pending, write } = row;
    const call = new MutationCall(this.context, { pending, degraded: false, mayHaveApplied: this.mayHaveApplied(row) });
    if (write.holdsQueue) call.resume();
    else call.start();
  }
}
