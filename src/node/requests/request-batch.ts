/**
 * Base class for batched requests. A batch collects the requests of one kind from one event loop iteration, sends each
 * peer one frame with the keys that it replicates, and counts one acknowledgement per frame. A request that cannot
 * reach its quorum this way is retried individually.
 */
import { FRAME_BYTES_MAX, FRAME_OPERATIONS_MAX, LARGE_VALUE_BYTES } from '../../core/defaults.js';
import { countBits } from '../../core/level.js';
import { ACCEPTED } from '../../core/register/peer-message.js';
import type { ReceiptShape } from '../../core/receipt.js';
import { sizeOf, type GetRequest, type MutateRequest, type Reply } from '../../core/requests/request.js';
import type { FrameSink } from '../peers/pending-replies.js';
import type { FrameFactory } from '../peers/peer-links.js';
import type { PendingRequest } from './pending-request.js';
import type { SampledWrite } from './sampled-write.js';
import type { TickListener } from './calls-in-progress.js';
import type { BatchContext } from './coordinator-context.js';

/** One request in a batch. Replica sets are bitmasks in ring order. */
export interface BatchedRequest<R extends GetRequest | MutateRequest = GetRequest | MutateRequest> {
  readonly pending: PendingRequest<R>;
  /** Number of replicas that must acknowledge the request. */
  readonly required: number;
  /**
   * `afterLww` is true if the key's state came from a last-writer-wins write. `decided` is true if the request is a
   * conditional write or a transaction's validation, or has an idempotency key.
   */
  readonly afterLww: boolean;
  readonly decided: boolean;
  /** Replicas that have acknowledged the request. */
  holding: number;
  /** Replicas that rejected the request, are unreachable or were not queried. */
  lost: number;
  isAnswered: boolean;
}

/**
 * Maximum number of receipts that a batch caches for reuse. Receipts differ by replica order, and three replicas have
 * six orders.
 */
const RECEIPTS_KEPT = 8;

export abstract class RequestBatch<R extends BatchedRequest, Context extends BatchContext = BatchContext>
  implements FrameSink, TickListener
{
  /** True until the batch is sent. */
  isOpen = true;
  protected readonly rows: R[] = [];
  /** The write that was sampled for latency statistics. A batch has at most one. */
  protected latencySample: SampledWrite | undefined;
  /** The requests sent to each peer, in the order sent. */
  readonly #requestsByPeer = new Map<string, readonly R[]>();
  #bytes = 0;
  #unanswered = 0;
  readonly #ringVersion: number;
  #attemptDeadlineMs = Infinity;
  /** Receipts built for the replies being sent, cached so that requests with the same outcome share one object. */
  #receipts: { readonly row: R; readonly receipt: ReceiptShape }[] = [];

  /** `bulk` marks a batch of large values, which use a separate stream. */
  constructor(
    protected readonly context: Context,
    readonly bulk: boolean,
  ) {
    this.#ringVersion = context.ring.version;
    context.clock.defer(() => this.close());
  }

  /** Adds a request to the batch. Returns false, without applying the request, if it must be executed individually. */
  abstract take(pending: R['pending']): boolean;

  /** Sends the batch to the other replicas. */
  protected abstract send(): void;

  /** Builds the reply to a request that enough replicas have acknowledged. */
  protected abstract reply(row: R): Reply;

  protected abstract receiptOf(row: R): ReceiptShape;

  protected abstract runIndividually(row: R): void;

  onAgreed(from: string, exceptions: readonly number[]): void {
    const rows = this.rowsSentTo(from);
    const excepted = exceptions.length === 0 ? undefined : new Set(exceptions);
    for (let index = 0; index < rows.length; index += 1) {
      if (excepted?.has(index) === true) this.except(rows[index]!, from);
      else rows[index]!.holding |= replicaBitOf(rows[index]!, from);
    }
    this.sample(from);
    this.decide();
  }

  onSilence(from: string): void {
    this.#markPeerUnavailable(from, this.rowsSentTo(from));
    this.decide();
  }

  tick(nowMs: number): void {
    for (const row of this.rows) {
      if (row.isAnswered) continue;
      if (nowMs >= row.pending.deadlineMs) this.late(row);
      else if (nowMs >= this.#attemptDeadlineMs) this.slow(row);
    }
    this.#endIfDone();
  }

  protected add(row: R): void {
    this.rows.push(row);
    const { request } = row.pending;
    this.#bytes += sizeOf(request) + (request.kind === 'mutate' ? (request.idempotencyKey?.length ?? 0) : 0);
    if (this.rows.length >= FRAME_OPERATIONS_MAX || this.#bytes >= FRAME_BYTES_MAX) this.close();
  }

  /** Stops accepting requests and sends the batch. */
  close(): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    if (this.rows.length === 0) return;
    this.#unanswered = this.rows.length;
    this.#attemptDeadlineMs = this.context.clock.monotonicMs() + this.attemptTimeoutMs;
    this.context.calls.begins(this);
    this.send();
  }

  protected get attemptTimeoutMs(): number {
    return this.context.attemptTimeoutMs();
  }

  /** Returns the requests of this batch that were sent to a peer, in the order sent. */
  protected rowsSentTo(peer: string): readonly R[] {
    return this.#requestsByPeer.get(peer) ?? [];
  }

  /**
   * Sends each peer its share of the batch. Peers that get every request share one encoded frame. A peer is treated as
   * unreachable if its link is down or full, and all peers are if the hash ring has changed since the batch was opened.
   */
  protected ask(asked: ReadonlyMap<string, readonly R[]>, frameOf: (rows: readonly R[]) => FrameFactory): void {
    const { links, ring } = this.context;
    const isCurrent = this.#ringVersion === ring.version;
    const forAll: string[] = [];
    for (const [peer, rows] of asked) {
      this.#requestsByPeer.set(peer, rows);
      if (!isCurrent || !this.context.links.canSend(peer)) this.#markPeerUnavailable(peer, rows);
      else if (rows.length === this.rows.length) forAll.push(peer);
      else links.ask([peer], frameOf(rows), this);
    }
    if (forAll.length > 0) links.ask(forAll, frameOf(this.rows), this);
    this.decide();
  }

  /** Groups requests by the peers that replicate their keys. */
  protected byPeer(all: readonly R[]): Map<string, R[]> {
    const { self } = this.context;
    const asked = new Map<string, R[]>();
    for (const row of all)
      for (const replica of row.pending.replicas) {
        if (replica === self.node) continue;
        const rows = asked.get(replica);
        if (rows === undefined) asked.set(replica, [row]);
        else rows.push(row);
      }
    return asked;
  }

  /** Sends writes to all other replicas, and counts the local replica once its WAL is synced. */
  protected askAll(frameOf: (rows: readonly R[]) => FrameFactory): void {
    const { replica, self } = this.context;
    this.ask(this.byPeer(this.rows), frameOf);
    replica.whenWritten(() => {
      for (const row of this.rows) row.holding |= replicaBitOf(row, self.node);
      this.sample(self.node);
      this.decide();
    });
  }

  /**
   * Replies to the requests that have a quorum, and individually retries those that can no longer get one in this
   * batch.
   */
  protected decide(): void {
    if (this.#unanswered === 0) return;
    this.#receipts = [];
    for (const row of this.rows) if (!row.isAnswered) this.decideOn(row);
    this.#endIfDone();
  }

  protected decideOn(row: R): void {
    if (countBits(row.holding) >= row.required) this.answer(row, this.reply(row));
    else if (row.pending.replicas.length - countBits(row.lost) < row.required) this.fallBack(row);
  }

  /** Handles a replica's rejection of one request in the batch. */
  protected except(row: R, from: string): void {
    row.lost |= replicaBitOf(row, from);
  }

  /** Handles a request whose replicas have not replied within the attempt timeout. */
  protected slow(row: R): void {
    this.fallBack(row);
  }

  protected late(row: R): void {
    this.fallBack(row);
  }

  protected answer(row: R, reply: Reply): void {
    this.leave(row);
    row.pending.answer(reply);
  }

  protected fallBack(row: R): void {
    this.leave(row);
    this.runIndividually(row);
  }

  protected leave(row: R): void {
    row.isAnswered = true;
    this.#unanswered -= 1;
  }

  /**
   * Returns the receipt (the consistency report) for a request, reusing an earlier request's if it would be identical.
   */
  protected receipt(row: R): ReceiptShape {
    for (const made of this.#receipts) if (haveSameReceipt(made.row, row)) return made.receipt;
    const receipt = this.receiptOf(row);
    if (this.#receipts.length < RECEIPTS_KEPT) this.#receipts.push({ row, receipt });
    return receipt;
  }

  #markPeerUnavailable(peer: string, rows: readonly R[]): void {
    for (const row of rows) row.lost |= replicaBitOf(row, peer);
  }

  /** Records a replica's acknowledgement for the latency statistics. */
  protected sample(who: string): void {
    if (this.latencySample?.write.replicas.includes(who) === true) this.latencySample.onReply(0, who, ACCEPTED);
  }

  #endIfDone(): void {
    if (this.#unanswered === 0) this.context.calls.ends(this);
  }
}

/**
 * Returns the bit that represents the node in the request's replica bitmasks, or 0 if the node does not replicate the
 * key.
 */
export function replicaBitOf({ pending: { replicas } }: BatchedRequest, replica: string): number {
  const index = replicas.indexOf(replica);
  return index < 0 ? 0 : 1 << index;
}

/** Whether two requests in a batch would get identical receipts, so that they can share one object. */
function haveSameReceipt(a: BatchedRequest, b: BatchedRequest): boolean {
  return (
    a.holding === b.holding &&
    a.pending.replicas === b.pending.replicas &&
    a.pending.level === b.pending.level &&
    a.pending.unreachable === b.pending.unreachable &&
    a.pending.operation === b.pending.operation &&
    formOf(a.pending.request) === formOf(b.pending.request) &&
    a.afterLww === b.afterLww &&
    a.decided === b.decided
  );
}

function formOf(request: GetRequest | MutateRequest): string | undefined {
  return request.kind === 'mutate' ? request.operation.form : undefined;
}

/**
 * Groups requests of one kind into batches. A batch never mixes replica counts, or large and small values. Only one
 * batch is open at a time, so that writes reach the WAL in the order in which they were applied.
 */
export class RequestBatcher<R extends BatchedRequest> {
  #currentBatch: RequestBatch<R> | undefined;
  #replicaCount = 0;

  constructor(private readonly begin: (replicas: number, bulk: boolean) => RequestBatch<R>) {}

  /** Adds a request to a batch. Returns false, without applying the request, if it must be executed individually. */
  take(pending: R['pending']): boolean {
    const bulk = sizeOf(pending.request) > LARGE_VALUE_BYTES;
    const replicas = pending.replicas.length;
    // Loop, because closing a batch can trigger retries that open another one.
    while (this.#currentBatch?.isOpen === true) {
      if (this.#currentBatch.bulk === bulk && this.#replicaCount === replicas) return this.#currentBatch.take(pending);
      this.#currentBatch.close();
    }
    this.#currentBatch = this.begin(replicas, bulk);
    this.#replicaCount = replicas;
    return this.#currentBatch.take(pending);
  }
}
