/**
 * Replicates a batch of last-writer-wins writes (docs/protocol.md rule 11). Each write succeeds once it has the durable
 * copies that its level requires. Otherwise it is retried individually with the same ballot.
 */
import { requiredReplicas } from '../../core/level.js';
import type { Ballot } from '../../core/register/ballot.js';
import type { WriteMessage } from '../../core/register/peer-message.js';
import type { ReceiptShape } from '../../core/receipt.js';
import type { MutateReply, MutateRequest } from '../../core/requests/request.js';
import { LwwCall, lwwReceipt, lwwReply, type HintSender } from './lww-call.js';
import type { PendingRequest } from '../requests/pending-request.js';
import { RequestBatch, type BatchedRequest } from '../requests/request-batch.js';
import type { WriteContext } from './context.js';

interface BatchedLwwWrite extends BatchedRequest<MutateRequest> {
  /** The ballot of the local record that this write replaced. */
  readonly base: Ballot;
}

export class LwwBatch extends RequestBatch<BatchedLwwWrite, WriteContext> {
  constructor(
    context: WriteContext,
    bulk: boolean,
    private readonly hintSender: HintSender,
  ) {
    super(context, bulk);
  }

  take(pending: PendingRequest<MutateRequest>): boolean {
    const { replica, sampleWrite } = this.context;
    const { key, replicas, level, startedMs, request } = pending;
    if (request.operation.ttlStart !== undefined) return false;
    const base = replica.applyLwwWrite(key, request.operation);
    if (base === undefined) return false;
    const required = requiredReplicas(level, replicas.length);
    this.latencySample ??= sampleWrite({ replicas, required, startedMs });
    this.add({ pending, required, base, afterLww: false, decided: false, holding: 0, lost: 0, isAnswered: false });
    return true;
  }

  protected send(): void {
    this.askAll((rows) => {
      const messages = rows.map(({ pending: { key, request }, base }): WriteMessage => ({
        kind: 'write',
        key,
        operation: request.operation,
        base,
      }));
      return (id, epochs) => ({ kind: 'write', id, bulk: this.bulk, epochs, messages });
    });
  }

  protected reply(row: BatchedLwwWrite): MutateReply {
    return lwwReply(this.context, row.pending, this.receipt(row));
  }

  protected receiptOf({ pending, required, holding }: BatchedLwwWrite): ReceiptShape {
    const copies = { accepted: holding, acknowledged: holding, superseded: false, hinted: 0 };
    return lwwReceipt(this.context, pending, { required, degraded: false }, copies);
  }

  protected runIndividually({ pending, required }: BatchedLwwWrite): void {
    new LwwCall(this.context, pending, { required, degraded: false, mayHaveApplied: true }, this.hintSender).start();
  }
}
