/** One client request while this node works on it. Answered exactly once. */
import { requiredReplicas, type Level } from '../../core/level.js';
import type { OperationKind, ReceiptFacts, ReceiptShape, ReceiptShapes } from '../../core/receipt.js';
import type { GetRequest, MutateRequest, Reply } from '../../core/request.js';
import { SELF, type Source } from './request-check.js';

/** Who has taken a request in. */
export interface Taker {
  /** What was read for it is kept until it is answered: why there is no room for so many bytes, or undefined. */
  holdMore(pending: Pending, bytes: number): string | undefined;
  /** Tells its caller, and whoever counts. */
  ended(pending: Pending, reply: Reply, done: (reply: Reply) => void): void;
}

export class Pending<R extends GetRequest | MutateRequest = GetRequest | MutateRequest> {
  /** Home replicas that could not be reached when the request began, as bits in ring order. */
  unreachable = 0;
  source: Source = SELF;
  /** What it takes of the node's room. */
  heldBytes = 0;
  /** Monotonic milliseconds. */
  readonly deadlineMs: number;
  #done: ((reply: Reply) => void) | undefined;

  constructor(
    private readonly taker: Taker,
    readonly request: R,
    readonly level: Level,
    /** The key's home replicas in ring order. */
    readonly homes: readonly string[],
    /** Monotonic milliseconds. */
    readonly startedMs: number,
    done: (reply: Reply) => void,
  ) {
    this.deadlineMs = startedMs + request.timeoutMs;
    this.#done = done;
  }

  /** Why there is no room for so many more bytes until it is answered; undefined: they are held. */
  holdMore(bytes: number): string | undefined {
    return this.taker.holdMore(this, bytes);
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

  /** The receipt of this request, of what is known of its end. */
  receipt(
    shapes: ReceiptShapes,
    end: Omit<ReceiptFacts, 'operation' | 'level' | 'required' | 'unreachable'>,
  ): ReceiptShape {
    const { operation, level, homes, unreachable } = this;
    const required = requiredReplicas(level, homes.length);
    // Field by field: a spread costs more than to find the shape.
    return shapes.of(homes, {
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

  answer(reply: Reply): void {
    const done = this.#done;
    this.#done = undefined;
    if (done !== undefined) this.taker.ended(this, reply, done);
  }
}

export function operationKind(request: GetRequest | MutateRequest): OperationKind {
  return request.kind === 'get' ? 'get' : request.operation.mutation.kind;
}
