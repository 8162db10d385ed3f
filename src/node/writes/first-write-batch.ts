/**
 * Creates a batch of keys in one round trip (docs/protocol.md rule 27). With three replicas, this node's promise and
 * one peer's complete the prepare round, so a peer that has no state for a key can accept immediately.
 */
import { OPERATION_LIFETIME_MS, PREPARE_FAN_OUT_AFTER_MS } from '../../core/defaults.js';
import { majority, replicasInMask } from '../../core/level.js';
import type { ReceiptShape } from '../../core/receipt.js';
import * as refusals from '../../core/requests/refusals.js';
import { applyOperations, type DecidedOutcome } from '../../core/register/mutation.js';
import type { AcceptMessage } from '../../core/register/peer-message.js';
import { State } from '../../core/register/state.js';
import type { MutateRequest, Reply } from '../../core/requests/request.js';
import type { ReplySink } from '../peers/pending-replies.js';
import { receiptOf, shortfallOf, buildWriteReply } from './consensus-reply.js';
import { MutationCall } from './mutation-call.js';
import type { PendingRequest } from '../requests/pending-request.js';
import { replicaBitOf, RequestBatch, type BatchedRequest } from '../requests/request-batch.js';
import { readsState } from '../../core/register/operation.js';
import type { WriteContext } from './context.js';

interface BatchedFirstWrite extends BatchedRequest<MutateRequest> {
  readonly message: AcceptMessage;
  readonly outcome: DecidedOutcome;
  /** Whether a peer has accepted the state, after which any replica may. */
  isPrepared: boolean;
  /** Bitmask of the peers that refused the write, and have not been sent an ordinary accept yet. */
  refused: number;
}

/**
 * The timer ticks that must pass before the local disk counts as slow. A sync takes a few event loop iterations, so
 * elapsed time alone would blame the disk for one long iteration.
 */
const SLOW_DISK_TICKS_MIN = 4;

const IGNORE_REPLY: ReplySink = { onReply: () => undefined };

export class FirstWriteBatch extends RequestBatch<BatchedFirstWrite, WriteContext> {
  readonly #epochs = this.context.links.epochs;
  readonly #now = this.context.links.now();
  readonly #openedAtMs = this.context.clock.monotonicMs();
  #isSent = false;
  #ticks = 0;

  /** Adds a write that is at the head of its key's queue. The batch releases the queue when the write ends. */
  take(pending: PendingRequest<MutateRequest>): boolean {
    const { replica, self, mint, clock, firstWrites, sampleWrite } = this.context;
    const { key, replicas, startedMs, request } = pending;
    const { operation, idempotencyKey } = request;
    const base = State.absent(Math.max(replica.floor.time, firstWrites.peerFloor));
    const ballot = mint.mint(key, clock.physicalMicros(), operation.id.time);
    const lifetime = OPERATION_LIFETIME_MS * 1_000;
    const retained = this.context.retention.carriedOver(key, base);
    const terms = { ballot, owner: self, now: this.#now, windowSize: this.context.windowSize, lifetime, retained };
    const { state, outcomes } = applyOperations(base, [operation], terms);
    const outcome = outcomes[0]!;
    const message = { kind: 'accept', key, ballot, state, skewEvidence: undefined, base: undefined } as const;
    if (outcome.kind !== 'applied' || !replica.promiseFirst(message)) return false;
    const required = majority(replicas.length);
    const decided = readsState(operation.mutation) || idempotencyKey !== null;
    if (!decided) this.latencySample ??= sampleWrite({ replicas, required, startedMs });
    this.add({
      pending,
      required,
      message,
      outcome,
      afterLww: false,
      decided,
      holding: 0,
      lost: 0,
      refused: 0,
      isAnswered: false,
      isPrepared: false,
    });
    return true;
  }

  override tick(nowMs: number): void {
    this.#ticks += 1;
    // The slow path can reach a majority without the local disk.
    if (!this.#isSent && this.#ticks >= SLOW_DISK_TICKS_MIN && nowMs >= this.#openedAtMs + PREPARE_FAN_OUT_AFTER_MS) {
      this.context.prepareQuorums.wasLate(this.context.self.node);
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
      const messages = rows.map(({ message }) => message);
      return (id, epochs) => ({ kind: 'create', id, bulk: this.bulk, epochs, messages });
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

  protected override except(row: BatchedFirstWrite, from: string, index: number): void {
    row.refused |= replicaBitOf(row, from);
    super.except(row, from, index);
  }

  protected override decide(): void {
    if (!this.#isSameEpoch) return this.#abandon();
    this.#acceptLocally(this.rows.filter((row) => row.holding !== 0 && !row.isPrepared));
    for (const row of this.rows) {
      if (!row.isPrepared || row.refused === 0) continue;
      this.context.links.request(replicasInMask(row.pending.replicas, row.refused), row.message, IGNORE_REPLY, 0);
      row.refused = 0;
    }
    super.decide();
  }

  #acceptLocally(rows: readonly BatchedFirstWrite[]): void {
    const { replica, self } = this.context;
    let left = rows.length;
    const countVotes = (): void => {
      for (const row of rows) row.holding |= replicaBitOf(row, self.node) & ~row.lost;
      this.sample(self.node);
      this.decide();
    };
    for (const row of rows) {
      row.isPrepared = true;
      replica.create(row.message, self.node, (taken) => {
        if (!taken) row.lost |= replicaBitOf(row, self.node);
        left -= 1;
        if (left === 0) replica.whenWritten(countVotes);
      });
    }
  }

  protected override answer(row: BatchedFirstWrite, reply: Reply): void {
    super.answer(row, reply);
    this.context.queue.leave(row.pending.key);
  }

  protected override late(row: BatchedFirstWrite): void {
    this.answer(row, refusals.deadlineMissed(this.#isSent, shortfallOf(this.context, row.pending, row.holding)));
  }

  protected reply(row: BatchedFirstWrite): Reply {
    return buildWriteReply(this.context, row.pending, row.outcome, row.message, this.receipt(row));
  }

  protected receiptOf({ pending, outcome, holding }: BatchedFirstWrite): ReceiptShape {
    const holders = { accepted: holding, acknowledged: holding, rounds: 1, degraded: false };
    return receiptOf(this.context, pending, outcome, holders);
  }

  protected runIndividually({ pending }: BatchedFirstWrite): void {
    new MutationCall(this.context, { pending, degraded: false, mayHaveApplied: this.#isSent }).resume();
  }
}
