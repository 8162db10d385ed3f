/**
 * Replicates a batch of writes in one round trip, for keys on which this node may skip the Paxos prepare phase
 * (docs/protocol.md rule 6). A replica that lacks the key's previous state is sent the whole new record. A write that
 * still has no majority is retried with two-phase consensus.
 */
import { OPERATION_LIFETIME_MS } from '../../core/defaults.js';
import { NO_BALLOT, sameBallot, type Ballot } from '../../core/register/ballot.js';
import {
  ownerBallot,
  type OwnerWriteContext,
  type OwnerWriteMessage,
  type OwnerWriteOptions,
} from '../../core/register/owner-path.js';
import { floorForNewId, isCoveredBy } from '../../core/register/mutation.js';
import { isOutcomeLookup, isLockOrRelease } from '../../core/register/operation.js';
import type { MutateRequest } from '../../core/requests/request.js';
import type { OwnerWrites } from '../../ports/codecs.js';
import type { ReplySink } from '../peers/pending-replies.js';
import { MutationCall } from './mutation-call.js';
import type { PendingRequest } from '../requests/pending-request.js';
import * as refusals from '../../core/requests/refusals.js';
import { isOrderedByTime, buildRepairAccept } from '../requests/key-replicas.js';
import type { OwnWrite } from '../replica/owner-path.js';
import type { WriteContext } from './context.js';
import { OneRoundBatch, type OneRoundWrite } from './one-round-batch.js';

type BatchedOwnerWrite = OneRoundWrite<OwnWrite>;

const IGNORE_REPLY: ReplySink = { onReply: () => undefined };

export class OwnerWriteBatch extends OneRoundBatch<OwnWrite> {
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
    const { replica, self, uncommitted, retention } = this.context;
    const { key, request } = pending;
    const { operation, above } = request;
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
    const row = this.rowOf(pending, write);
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

  protected release(row: BatchedOwnerWrite): void {
    this.context.uncommitted.remove(row.pending.key, row);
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
  protected override except(row: BatchedOwnerWrite, from: string): void {
    if (!row.isAnswered) this.sendState(from, row);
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

  /** Retries the write with two-phase consensus, under the same operation ID (docs/protocol.md rule 6d). */
  protected runIndividually(row: BatchedOwnerWrite): void {
    const { pending, write } = row;
    const mayHaveApplied = this.mayHaveApplied(row);
    this.release(row);
    new MutationCall(this.context, { pending, degraded: false, mayHaveApplied, ownerOutcome: write.outcome }).start();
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
