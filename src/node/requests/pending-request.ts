/** The state of one in-flight request, which is answered exactly once. */
import { requiredReplicas, type Level } from '../../core/level.js';
import type { OperationKind, ReceiptFacts, ReceiptShape, ReceiptShapeCache } from '../../core/receipt.js';
import type { GetRequest, MutateRequest, Reply } from '../../core/requests/request.js';
import { INTERNAL_SOURCE, type RequestSource } from './request-check.js';
import { receiptOperation } from '../../core/register/operation.js';

/** The node that admitted a request. */
export interface RequestOwner {
  /** Reserves memory for data read on behalf of the request. Returns the reason if it does not fit. */
  holdMore(pending: PendingRequest, bytes: number): string | undefined;
  /** Sends the reply, releases the request's capacity and updates the statistics. */
  ended(pending: PendingRequest, reply: Reply, done: (reply: Reply) => void): void;
}

export class PendingRequest<R extends GetRequest | MutateRequest = GetRequest | MutateRequest> {
  /** Bitmask, in ring order, of the replicas that were unreachable when the request started. */
  unreachable = 0;
  source: RequestSource = INTERNAL_SOURCE;
  /** Bytes that this request counts against the node's limit on in-flight data. */
  heldBytes = 0;
  /** When the request times out, in milliseconds on the monotonic clock. */
  readonly deadlineMs: number;
  #done: ((reply: Reply) => void) | undefined;

  constructor(
    private readonly owner: RequestOwner,
    readonly request: R,
    readonly level: Level,
    /** The key's replicas in ring order. */
    readonly replicas: readonly string[],
    /** When the request arrived, in milliseconds on the monotonic clock. */
    readonly startedMs: number,
    done: (reply: Reply) => void,
  ) {
    this.deadlineMs = startedMs + request.timeoutMs;
    this.#done = done;
  }

  /** Reserves more bytes until the request is answered. Returns the reason if they do not fit. */
  holdMore(bytes: number): string | undefined {
    return this.owner.holdMore(this, bytes);
  }

  get key(): string {
    return this.request.key;
  }

  get operation(): OperationKind {
    return operationKind(this.request);
  }

  get isAnswered(): boolean {
    return this.#done === undefined;
  }

  /** Builds the receipt: the part of the reply that reports the consistency guarantee and which replicas answered. */
  receipt(
    shapes: ReceiptShapeCache,
    end: Omit<ReceiptFacts, 'operation' | 'level' | 'required' | 'unreachable'>,
  ): ReceiptShape {
    const { operation, level, replicas, unreachable } = this;
    const required = requiredReplicas(level, replicas.length);
    // Copy field by field, because an object spread costs more than the receipt lookup itself.
    return shapes.of(replicas, {
      operation,
      level,
      required,
      unreachable,
      guarantee: end.guarantee,
      answered: end.answered,
      durableCopies: end.durableCopies,
      rounds: end.rounds,
      hinted: end.hinted,
      degraded: end.degraded,
      replayed: end.replayed,
      superseded: end.superseded,
      afterLatencyWrite: end.afterLatencyWrite,
      decided: end.decided,
    });
  }

  /** Creates an attempt that shares this request's deadline and capacity. Its reply goes only to `done`. */
  attempt(request: R, done: (reply: Reply) => void, startedMs = this.startedMs): PendingRequest<R> {
    const owner: RequestOwner = { holdMore: (_, bytes) => this.holdMore(bytes), ended: (_, reply) => done(reply) };
    const attempt = new PendingRequest(owner, request, this.level, this.replicas, startedMs, done);
    attempt.source = this.source;
    return attempt;
  }

  answer(reply: Reply): void {
    const done = this.#done;
    this.#done = undefined;
    if (done !== undefined) this.owner.ended(this, reply, done);
  }
}

export function operationKind(request: GetRequest | MutateRequest): OperationKind {
  return request.kind === 'get' ? 'get' : receiptOperation(request.operation.mutation);
}
