/** Counts the votes for consensus writes that take one round trip, and answers them (docs/protocol.md rules 6 and 27). */
import { countBits, majority, requiredReplicas } from '../../core/level.js';
import type { ReceiptShape } from '../../core/receipt.js';
import type { Ballot } from '../../core/register/ballot.js';
import type { DecidedOutcome } from '../../core/register/mutation.js';
import { readsState } from '../../core/register/operation.js';
import { skewEvidenceOf } from '../../core/register/register.js';
import type { State } from '../../core/register/state.js';
import * as refusals from '../../core/requests/refusals.js';
import { withCounter, type MutateRequest, type Reply } from '../../core/requests/request.js';
import type { PeerAnswer } from '../peers/pending-replies.js';
import type { PendingRequest } from '../requests/pending-request.js';
import { replicaBitOf, RequestBatch, type BatchedRequest } from '../requests/request-batch.js';
import { catchUp } from '../requests/slow-path.js';
import { buildWriteReply, receiptOf, shortfallOf } from './consensus-reply.js';
import type { WriteContext } from './context.js';

export interface ProposedWrite {
  /** The ballot of the state that the write builds on. */
  readonly parent: Ballot;
  readonly record: { readonly accepted: Ballot; readonly state: State };
  readonly outcome: DecidedOutcome;
}

export interface OneRoundWrite<W extends ProposedWrite> extends BatchedRequest<MutateRequest> {
  readonly batch: OneRoundBatch<W>;
  readonly write: W;
  /** Bitmask of the replicas that did not accept the full state. */
  refused: number;
}

export abstract class OneRoundBatch<W extends ProposedWrite> extends RequestBatch<OneRoundWrite<W>, WriteContext> {
  /** Lets the key's later writes stop waiting for this one. May be called more than once. */
  protected abstract release(row: OneRoundWrite<W>): void;

  /** Moves the key's writes that still await a majority to the slow path. */
  retry(key: string): void {
    this.close();
    for (const row of this.rows)
      if (row.pending.key === key && !row.isAnswered && countBits(row.holding) < row.required) this.fallBack(row);
  }

  protected rowOf(pending: PendingRequest<MutateRequest>, write: W): OneRoundWrite<W> {
    const { replicas, level, startedMs, request } = pending;
    const decided = readsState(request.operation.mutation) || request.idempotencyKey !== null;
    // A write that needs consensus at every level says nothing about the cost of a level.
    if (!decided)
      this.latencySample ??= this.context.sampleWrite({
        replicas,
        required: requiredReplicas(level, replicas.length),
        startedMs,
      });
    return {
      batch: this,
      pending,
      required: majority(replicas.length),
      write,
      afterLww: write.outcome.afterLww,
      decided,
      holding: 0,
      lost: 0,
      refused: 0,
      isAnswered: false,
    };
  }

  protected mayHaveApplied({ write }: OneRoundWrite<W>): boolean {
    return write.outcome.kind === 'applied';
  }

  /** Sends the write as an ordinary accept to a replica that could not take it from the batch. */
  protected sendState(to: string, row: OneRoundWrite<W>): void {
    const { clock, links } = this.context;
    const { accepted: ballot, state } = row.write.record;
    const skewEvidence = skewEvidenceOf(row.write.parent, clock.physicalMicros());
    const onReply = (_: number, from: string, reply: PeerAnswer): void => {
      this.vote(row, from, reply.kind === 'accepted');
      this.decide();
    };
    links.request([to], { kind: 'accept', key: row.pending.key, ballot, state, skewEvidence }, { onReply }, 0);
  }

  protected vote(row: OneRoundWrite<W>, replica: string, hasAccepted: boolean): void {
    const bit = replicaBitOf(row, replica);
    if (hasAccepted) row.holding |= bit;
    else {
      row.refused |= bit;
      row.lost |= bit;
    }
  }

  protected override decideOn(row: OneRoundWrite<W>): void {
    const { pending, required, holding, refused } = row;
    const { length } = pending.replicas;
    const lost = row.lost & ~holding;
    if (countBits(holding) < required) {
      if (length - countBits(lost) < required) this.fallBack(row);
    } else if (pending.level !== 'ALL' || countBits(holding) === length) this.answer(row, this.reply(row));
    // The write is committed, but ALL must wait for every replica that can still reply (docs/protocol.md rule 10).
    else if ((refused & ~holding) !== 0) this.#catchUp(row);
    else if (countBits(holding | lost) === length) this.late(row);
    else this.release(row);
  }

  protected override answer(row: OneRoundWrite<W>, reply: Reply): void {
    this.leave(row);
    this.release(row);
    row.pending.answer(reply);
  }

  protected override late(row: OneRoundWrite<W>): void {
    this.answer(row, this.#shortfallError(row));
  }

  protected reply(row: OneRoundWrite<W>): Reply {
    return this.#buildCommittedReply(row, this.receipt(row));
  }

  protected receiptOf(
    { pending, write, holding }: OneRoundWrite<W>,
    accepted = holding,
    acknowledged = accepted,
  ): ReceiptShape {
    return receiptOf(this.context, pending, write.outcome, { accepted, acknowledged, rounds: 1, degraded: false });
  }

  #catchUp(row: OneRoundWrite<W>): void {
    this.leave(row);
    this.release(row);
    const { pending, holding } = row;
    catchUp(this.context, pending, (caughtUp) => {
      const isMet = countBits(holding | caughtUp) === pending.replicas.length;
      const receipt = this.receiptOf(row, holding, holding | caughtUp);
      pending.answer(isMet ? this.#buildCommittedReply(row, receipt) : this.#shortfallError(row));
    });
  }

  /** Builds the error for too few acknowledgements: LEVEL_NOT_MET if a majority has applied the write. */
  #shortfallError(row: OneRoundWrite<W>): Reply {
    const { pending, write, required, holding } = row;
    const mayHaveApplied = this.mayHaveApplied(row);
    const shortfall = shortfallOf(this.context, pending, holding);
    return mayHaveApplied && countBits(holding) >= required
      ? withCounter(refusals.levelNotMet(shortfall, write.outcome.version), write.outcome.counter)
      : refusals.deadlineMissed(mayHaveApplied, shortfall);
  }

  #buildCommittedReply({ pending, write }: OneRoundWrite<W>, receipt: ReceiptShape): Reply {
    const { accepted: ballot, state } = write.record;
    this.context.retention.chosen(pending.key, ballot, state);
    const found = buildWriteReply(this.context, pending, write.outcome, { ballot, state }, receipt);
    return write.outcome.kind === 'applied' ? found : refusals.conditionFailed(found);
  }
}
