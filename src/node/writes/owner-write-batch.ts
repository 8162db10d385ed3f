/**
 * Replicates a batch of writes in one round trip, for keys on which this node may skip the Paxos prepare phase
 * (docs/protocol.md rule 6). A replica that lacks the key's previous state is sent the whole new record. A write that
 * still has no majority is retried with two-phase consensus.
 */
import { OPERATION_LIFETIME_MS } from '../../core/defaults.js';
import { countBits, majority, requiredReplicas } from '../../core/level.js';
import { NO_BALLOT, sameBallot, type Ballot } from '../../core/register/ballot.js';
import {
  ownerBallot,
  type OwnerWriteContext,
  type OwnerWriteMessage,
  type OwnerWriteOptions,
} from '../../core/register/owner-path.js';
import { floorForNewId, isCoveredBy } from '../../core/register/mutation.js';
import { isOutcomeLookup, isLockOrRelease, readsState } from '../../core/register/operation.js';
import { skewEvidenceOf } from '../../core/register/register.js';
import type { ReceiptShape } from '../../core/receipt.js';
import { withCounter, type MutateRequest, type Reply } from '../../core/requests/request.js';
import type { OwnerWrites } from '../../ports/codecs.js';
import type { PeerAnswer, ReplySink } from '../peers/pending-replies.js';
import { buildWriteReply, receiptOf, shortfallOf } from './consensus-reply.js';
import { MutationCall } from './mutation-call.js';
import type { PendingRequest } from '../requests/pending-request.js';
import * as refusals from '../../core/requests/refusals.js';
import { replicaBitOf, RequestBatch, type BatchedRequest } from '../requests/request-batch.js';
import { catchUp } from '../requests/slow-path.js';
import { isOrderedByTime, buildRepairAccept } from '../requests/key-replicas.js';
import type { WriteContext } from './context.js';
import type { UncommittedWrite } from '../requests/uncommitted-writes.js';

interface BatchedOwnerWrite extends BatchedRequest<MutateRequest>, Omit<UncommittedWrite, 'pending'> {
  /** Bitmask of the replicas that could not apply the operation and did not accept the full state either. */
  refused: number;
}

const IGNORE_REPLY: ReplySink = { onReply: () => undefined };

export class OwnerWriteBatch extends RequestBatch<BatchedOwnerWrite, WriteContext> implements ReplySink {
  readonly #context: OwnerWriteContext;
  readonly #isTimeSupported = this.context.links.clocks.isSupported;

  constructor(context: WriteContext, bulk: boolean) {
    super(context, bulk);
    this.#context = {
      now: context.links.now(),
      windowSize: context.windowSize,
      lifetime: OPERATION_LIFETIME_MS * 1_000,
    };
    context.replica.ownerPath.beforeCommit(() => this.close());
  }

  /** Adds or refuses a write. Returns false if this node does not own the key or has seen the operation before. */
  take(pending: PendingRequest<MutateRequest>): boolean {
    const { replica, self, sampleWrite, uncommitted, retention } = this.context;
    const { key, replicas, level, startedMs, request } = pending;
    const { operation, above, idempotencyKey } = request;
    // Replicas expire values by the time in the frame (rule 30b).
    if (!this.#isTimeSupported) return false;
    // Replicas count a TTL from the operation ID (rule 30g).
    if (operation.ttlStart !== undefined) return false;
    const ordersByTime = isOrderedByTime(this.context, key);
    const terms = {
      self,
      operation,
      above,
      uncommitted: uncommitted.oldestBallot(key),
      ordersByTime,
      retention,
    };
    const write = replica.ownerPath.own(key, terms, this.#context);
    if (write === undefined) return this.#refuseIfTooOld(pending, terms);
    const { afterLww } = write.outcome;
    const decided = readsState(operation.mutation) || idempotencyKey !== null;
    // A write that needs consensus at every level says nothing about the cost of a level.
    if (!decided)
      this.latencySample ??= sampleWrite({ replicas, required: requiredReplicas(level, replicas.length), startedMs });
    const required = majority(replicas.length);
    const row = {
      batch: this,
      pending,
      required,
      write,
      afterLww,
      decided,
      holding: 0,
      lost: 0,
      refused: 0,
      isAnswered: false,
    };
    uncommitted.add(key, row);
    this.add(row);
    return true;
  }

  /** Refuses a late write without a prepare round, which would interrupt the owner (docs/protocol.md rule 25c). */
  #refuseIfTooOld(pending: PendingRequest<MutateRequest>, terms: OwnerWriteOptions): boolean {
    const { id, mutation } = terms.operation;
    if (pending.source.origin === 'self' || isOutcomeLookup(mutation) || isLockOrRelease(mutation)) return false;
    const record = this.context.replica.cachedNewest(pending.key);
    if (record?.state == null || ownerBallot(record, terms) === undefined) return false;
    const { window, windowFloor } = record.state;
    if (id.time > windowFloor || window.find(id) !== undefined) return false;
    const history = this.context.replica.histories.at(pending.key, record.accepted);
    if (isCoveredBy(history, terms.operation)) return false;
    pending.answer(refusals.tooOld(floorForNewId(record.state, this.#context.now)));
    return true;
  }

  retry(key: string): void {
    this.close();
    for (const row of this.rows)
      if (row.pending.key === key && !row.isAnswered && countBits(row.holding) < row.required) this.fallBack(row);
  }

  protected override leave(row: BatchedOwnerWrite): void {
    this.context.uncommitted.remove(row.pending.key, row);
    super.leave(row);
  }

  override onAgreed(from: string, exceptions: readonly number[]): void {
    if (exceptions.length === 0) return super.onAgreed(from, exceptions);
    /**
     * Maps each key that the peer could not update to the ballot of the record being resent, so that the same record is
     * not sent twice.
     */
    const behind = new Map<string, Ballot>();
    const rows = this.rowsSentTo(from);
    for (const index of exceptions) {
      const row = rows[index];
      if (row !== undefined) behind.set(row.pending.key, row.isAnswered ? NO_BALLOT : row.write.record.accepted);
    }
    super.onAgreed(from, exceptions);
    for (const [key, sent] of behind) this.#sendNewest(from, key, sent);
  }

  /** Sends the full state to a replica that could not apply the operation. */
  protected override except(row: BatchedOwnerWrite, from: string, index: number): void {
    if (!row.isAnswered) this.#sendState(from, row, index);
  }

  /**
   * Handles a replica's reply after it was sent a whole record. `token` is the write's index in the batch sent to that
   * replica.
   */
  onReply(token: number, from: string, reply: PeerAnswer): void {
    const row = this.rowsSentTo(from)[token]!;
    const bit = replicaBitOf(row, from);
    if (reply.kind === 'accepted') row.holding |= bit;
    else {
      row.refused |= bit;
      row.lost |= bit;
    }
    this.decide();
  }

  protected send(): void {
    const { counters, replica } = this.context;
    counters.ownerRounds += this.rows.length;
    const changes = this.rows.map(({ write }) => write.change);
    const logged = replica.ownerPath.sent(this.#ownerWritesOf(this.rows), changes);
    this.askAll((rows) => {
      const { context, messages, packed } =
        rows === this.rows ? logged : replica.ownerPath.pack(this.#ownerWritesOf(rows));
      return (id, epochs) => ({ kind: 'ownerWrite', id, bulk: this.bulk, epochs, context, messages, packed });
    });
  }

  #ownerWritesOf(rows: readonly BatchedOwnerWrite[]): OwnerWrites {
    const messages = rows.map(({ pending: { key, request }, write }): OwnerWriteMessage => ({
      kind: 'ownerWrite',
      key,
      parent: write.parent,
      operation: request.operation,
      dropped: write.dropped,
    }));
    return { context: this.#context, messages };
  }

  protected override decideOn(row: BatchedOwnerWrite): void {
    const { pending, required, holding, refused } = row;
    const { length } = pending.replicas;
    const lost = row.lost & ~holding;
    if (countBits(holding) < required) {
      if (length - countBits(lost) < required) this.fallBack(row);
    } else if (pending.level !== 'ALL' || countBits(holding) === length) this.answer(row, this.reply(row));
    // The write is committed, but ALL must wait for every replica that can still reply (docs/protocol.md rule 10).
    else if ((refused & ~holding) !== 0) this.#catchUp(row);
    else if (countBits(holding | lost) === length) this.late(row);
    else this.context.uncommitted.remove(pending.key, row);
  }

  /** Retries the write with two-phase consensus, under the same operation ID (docs/protocol.md rule 6d). */
  protected runIndividually({ pending, write }: BatchedOwnerWrite): void {
    const mayHaveApplied = write.outcome.kind === 'applied';
    new MutationCall(this.context, { pending, degraded: false, mayHaveApplied, ownerOutcome: write.outcome }).start();
  }

  #catchUp(row: BatchedOwnerWrite): void {
    this.leave(row);
    const { pending, holding } = row;
    catchUp(this.context, pending, (caughtUp) => {
      const isMet = countBits(holding | caughtUp) === pending.replicas.length;
      const receipt = this.receiptOf(row, holding, holding | caughtUp);
      pending.answer(isMet ? this.#buildCommittedReply(row, receipt) : this.#shortfallError(row));
    });
  }

  protected override late(row: BatchedOwnerWrite): void {
    this.answer(row, this.#shortfallError(row));
  }

  /** Builds the error for too few acknowledgements: LEVEL_NOT_MET if a majority has applied the write. */
  #shortfallError(row: BatchedOwnerWrite): Reply {
    const { pending, write, required, holding } = row;
    const isApplied = write.outcome.kind === 'applied';
    const shortfall = shortfallOf(this.context, pending, holding);
    return isApplied && countBits(holding) >= required
      ? withCounter(refusals.levelNotMet(shortfall, write.outcome.version), write.outcome.counter)
      : refusals.deadlineMissed(isApplied, shortfall);
  }

  protected reply(row: BatchedOwnerWrite): Reply {
    return this.#buildCommittedReply(row, this.receipt(row));
  }

  #buildCommittedReply({ pending, write }: BatchedOwnerWrite, receipt: ReceiptShape): Reply {
    const { accepted: ballot, state } = write.record;
    this.context.retention.chosen(pending.key, ballot, state);
    const found = buildWriteReply(this.context, pending, write.outcome, { ballot, state }, receipt);
    return write.outcome.kind === 'applied' ? found : refusals.conditionFailed(found);
  }

  protected receiptOf(
    { pending, write, holding }: BatchedOwnerWrite,
    accepted = holding,
    acknowledged = accepted,
  ): ReceiptShape {
    return receiptOf(this.context, pending, write.outcome, { accepted, acknowledged, rounds: 1, degraded: false });
  }

  #sendState(to: string, { pending, write }: BatchedOwnerWrite, index: number): void {
    const { clock, links } = this.context;
    const { accepted: ballot, state } = write.record;
    const skewEvidence = skewEvidenceOf(write.parent, clock.physicalMicros());
    links.request([to], { kind: 'accept', key: pending.key, ballot, state, skewEvidence }, this, index);
  }

  /** Sends the key's latest state to a lagging replica, so that the replica can apply later writes on top of it. */
  #sendNewest(to: string, key: string, sent: Ballot): void {
    const { clock, links, replica } = this.context;
    replica.newest(key, ({ accepted, state }) => {
      if (state !== null && !state.isDamaged && !sameBallot(accepted, sent))
        links.request([to], buildRepairAccept(clock, key, accepted, state), IGNORE_REPLY, 0);
    });
  }
}
