/**
 * A second attempt of a request that was forwarded to another node. The first attempt that learns the outcome answers
 * (docs/protocol.md rules 25b and 32d).
 */
import { hasUnassignedId } from '../../core/register/assigned-id.js';
import type { ErrorReply, GetRequest, MutateRequest, Reply } from '../../core/requests/request.js';
import type { CoordinatorContext } from './coordinator-context.js';
import type { PendingRequest } from './pending-request.js';

export class Takeover<R extends GetRequest | MutateRequest> {
  /** Why the forwarded attempt has ended without an outcome. */
  forwardFailure: ErrorReply | undefined;
  #second: 'idle' | 'running' | ErrorReply = 'idle';

  constructor(
    private readonly context: Pick<CoordinatorContext, 'clock' | 'ring'>,
    private readonly pending: PendingRequest<R>,
    private readonly end: (reply: Reply) => void,
  ) {}

  get hasStarted(): boolean {
    return this.#second !== 'idle';
  }

  /** Passes the second attempt to `run`, unless there has been one or the request cannot have one. */
  start(run: (attempt: PendingRequest<R>) => void): void {
    const { pending, context } = this;
    const { request } = pending;
    if (this.hasStarted || pending.isAnswered || context.clock.monotonicMs() >= pending.deadlineMs) return;
    if (!context.ring.isAt(pending.key, pending.replicas)) return;
    // The two nodes would assign different ids, and apply the write twice.
    const isSentOnce = request.kind === 'mutate' && hasUnassignedId(request.operation);
    if (isSentOnce && this.forwardFailure?.error.definite !== true) return;
    this.#second = 'running';
    run(
      pending.attempt(request, (reply) => {
        if (!isInconclusive(reply)) return this.end(reply);
        this.#second = reply;
        this.failIfDone();
      }),
    );
  }

  /** Fails the request once no attempt is running. The failure is definite only if every attempt's is (rule 21). */
  failIfDone(): void {
    const [first, second] = [this.forwardFailure, this.#second];
    if (first === undefined || second === 'running') return;
    this.end(second === 'idle' || !first.error.definite ? first : second);
  }
}

/** Whether the reply describes one attempt only, so that another attempt may still apply the operation. */
export function isInconclusive(reply: Reply): reply is ErrorReply {
  return reply.kind === 'error' && (reply.error.retryable || reply.error.code === 'TOO_OLD');
}
