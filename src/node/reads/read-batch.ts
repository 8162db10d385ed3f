/**
 * Serves a batch of reads at one level by checking the local ballots against as few replicas as the level needs
 * (docs/protocol.md rule 9). After a mismatch, the read is retried individually on all replicas. If a replica is slow,
 * a second batch goes to all replicas, because individual retries would add the most work just when load is highest.
 */
import { LARGE_VALUE_BYTES, READ_FAN_OUT_AFTER_MS } from '../../core/defaults.js';
import { countBits } from '../../core/level.js';
import type { ReadMessage } from '../../core/register/peer-message.js';
import type { ReplicaRecord } from '../../core/register/register.js';
import type { ReceiptShape } from '../../core/receipt.js';
import type { GetRequest, ValueReply } from '../../core/requests/request.js';
import type { PendingRequest } from '../requests/pending-request.js';
import { ReadCall } from './read-call.js';
import { replicaBitOf, RequestBatch, type BatchedRequest } from '../requests/request-batch.js';
import { serverMicros } from '../requests/server-time.js';
import type { ReadContext } from './context.js';
import { readReceipt, type ReadPlan } from './read-receipt.js';
import { valueReply } from '../../core/requests/value-reply.js';
import { quorumDistanceMs } from '../requests/replica-distance.js';

interface BatchedRead extends BatchedRequest<GetRequest> {
  /** The local durable record. */
  readonly record: ReplicaRecord;
}

/** Multiplies the timeout when slow reads are retried on all replicas, because no other replica is left to try. */
const SECOND_BATCH_TIMEOUT_FACTOR = 5;

export class ReadBatch extends RequestBatch<BatchedRead, ReadContext> {
  #retryBatch: ReadBatch | undefined;

  constructor(
    context: ReadContext,
    private readonly plan: ReadPlan,
    private readonly asksAll = false,
  ) {
    super(context, false);
  }

  /** Adds a read to the batch if its record is cached, durable, small and has no expiry or pending write. */
  take(pending: PendingRequest<GetRequest>): boolean {
    const record = this.context.replica.cachedDurable(pending.request);
    if (record === undefined) return false;
    const { state } = record;
    if (state !== null && (state.expiresAt > 0 || state.hasPendingWrite || state.valueLength > LARGE_VALUE_BYTES))
      return false;
    const { required } = this.plan;
    const afterLww = state?.lww === true;
    const decided = pending.request.validation !== undefined;
    this.add({ pending, required, record, afterLww, decided, holding: 0, lost: 0, isAnswered: false });
    return true;
  }

  protected override get attemptTimeoutMs(): number {
    const distanceMs = quorumDistanceMs(this.context, this.rows[0]!.pending.replicas, this.plan.required);
    return distanceMs + READ_FAN_OUT_AFTER_MS * (this.asksAll ? SECOND_BATCH_TIMEOUT_FACTOR : 1);
  }

  protected override slow(row: BatchedRead): void {
    const { pending } = row;
    if (this.asksAll || !this.context.ring.isAt(pending.key, pending.replicas)) return this.fallBack(row);
    if (this.#retryBatch?.isOpen !== true) this.#retryBatch = new ReadBatch(this.context, this.plan, true);
    this.leave(row);
    if (!this.#retryBatch.take(pending)) this.runIndividually(row);
  }

  /**
   * Handles a replica whose record differs from the local one. Gives up on the other replicas too, so that the read is
   * retried immediately instead of waiting for them.
   */
  protected override except(row: BatchedRead): void {
    row.lost = unconfirmedReplicaMask(row);
  }

  /** Sends the reads to as few peers as possible. Within a tier, it prefers the peers that replicate the most keys. */
  protected send(): void {
    const { links, random, ring, self } = this.context;
    for (const row of this.rows) {
      row.holding = replicaBitOf(row, self.node);
      row.lost = unconfirmedReplicaMask(row);
    }
    const others = ring
      .othersThan(self.node)
      .filter((id) => this.rows.some((row) => replicaBitOf(row, id) !== 0) && links.reachable(id) && links.canSend(id));
    const first = Math.floor(random.unit() * others.length);
    const asked = new Map<string, BatchedRead[]>();
    // Start at a random peer, so that ties spread the load.
    for (
      let left = links.ranking.bestFirst([...others.slice(first), ...others.slice(0, first)]);
      this.rows.some((row) => this.#mayAsk(row));
    ) {
      const [peer, rows] = this.#pickBestPeer(left);
      if (rows.length === 0) break;
      for (const row of rows) row.lost &= ~replicaBitOf(row, peer);
      asked.set(peer, rows);
      left = left.filter((other) => other !== peer);
    }
    this.ask(asked, (rows) => {
      const messages = rows.map(({ pending: { key }, record }): ReadMessage => ({
        kind: 'read',
        key,
        known: record.accepted,
      }));
      return (id, epochs) => ({ kind: 'compare', id, bulk: false, epochs, messages });
    });
  }

  /** Returns the peer of the best useful tier that can serve the most reads that need another replica, and those reads. */
  #pickBestPeer(peers: readonly string[]): [peer: string, rows: BatchedRead[]] {
    const unsatisfied = this.rows.filter((row) => this.#mayAsk(row));
    const { ranking } = this.context.links;
    let max: [string, BatchedRead[]] = ['', []];
    for (const peer of peers) {
      if (max[1].length === unsatisfied.length) break;
      if (max[1].length > 0 && ranking.tierOf(peer) !== ranking.tierOf(max[0])) break;
      const rows = unsatisfied.filter((row) => replicaBitOf(row, peer) !== 0);
      if (rows.length > max[1].length) max = [peer, rows];
    }
    return max;
  }

  #mayAsk({ pending, lost }: BatchedRead): boolean {
    return this.asksAll || pending.replicas.length - countBits(lost) < this.plan.required;
  }

  protected reply(row: BatchedRead): ValueReply {
    const { pending, record } = row;
    const { accepted, state } = record;
    const took = serverMicros(this.context.clock, pending.startedMs);
    return valueReply(pending.request, { accepted, state, expired: false }, this.receipt(row), took);
  }

  protected receiptOf({ pending, record, holding }: BatchedRead): ReceiptShape {
    const read = { state: record.state, expired: false, holding, answered: holding, rounds: 1 };
    return readReceipt(this.context.shapes, pending, this.plan, read);
  }

  /** Retries the read on all replicas, because the first ones disagreed or were slow. */
  protected runIndividually({ pending }: BatchedRead): void {
    new ReadCall(this.context, pending, this.plan).start(Infinity);
  }
}

/** Returns the bitmask of replicas that have not confirmed having the same record as this node. */
function unconfirmedReplicaMask({ pending, holding }: BatchedRead): number {
  return (1 << pending.replicas.length) - 1 - holding;
}
