/** Runs one attempt per idempotency key at a time. Duplicates wait for its outcome (docs/protocol.md rule 20). */
import type { IdempotencyRecord } from '../../core/idempotency/idempotency-record.js';
import type { IdempotentWriteSources } from './idempotent-write.js';
import type { MutateRequest } from '../../core/requests/request.js';
import { TransientMap } from '../../core/util/transient-map.js';
import type { Kv } from '../../ports/kv.js';
import type { IdempotencyContext } from './context.js';
import { DeferredOutcomes } from './deferred-outcomes.js';
import { IdempotentCall, type IdempotentCallDeps } from './idempotent-call.js';
import type { PendingRequest } from '../requests/pending-request.js';

export class IdempotentWriteQueue {
  /** The waiting duplicates of each attempt in flight. */
  readonly #waiting = new TransientMap<string, IdempotentCall[]>();
  readonly #deps: IdempotentCallDeps;

  constructor(
    private readonly context: IdempotencyContext,
    execute: Kv['execute'],
  ) {
    const sources: IdempotentWriteSources = {
      clusterTime: () => context.links.now(),
      newAttemptId: () => context.random.hex64(),
      newOperationId: (time) => context.mint.backdated(time),
      hasSlowPrimary: (key) => context.links.ranking.isSetAside(context.ring.replicasOf(key)[0]),
    };
    this.#deps = { context, sources, execute, deferred: new DeferredOutcomes(context), onEnd: this.#onEnd };
  }

  stop(): void {
    this.#deps.deferred.stop();
  }

  run(pending: PendingRequest<MutateRequest>, idempotencyKey: string): void {
    const write = new IdempotentCall(this.#deps, pending, idempotencyKey);
    const waiting = this.#waiting.get(idempotencyKey);
    if (waiting === undefined) {
      this.#waiting.set(idempotencyKey, []);
      write.start();
    } else {
      waiting.push(write);
      write.wait();
      this.#deps.deferred.flush();
    }
  }

  readonly #onEnd = (idempotencyKey: string, stored: IdempotencyRecord | undefined): void => {
    // Defer, so that a long queue of attempts that fail immediately cannot overflow the stack.
    if (stored === undefined || stored.outcome === null)
      return this.context.clock.defer(() => this.#startNext(idempotencyKey));
    const waiting = this.#waiting.get(idempotencyKey)!;
    this.#waiting.delete(idempotencyKey);
    for (const write of waiting) write.replay(stored, stored.outcome);
  };

  #startNext(idempotencyKey: string): void {
    const waiting = this.#waiting.get(idempotencyKey)!;
    let next = waiting.shift();
    while (next?.isAnswered === true) next = waiting.shift();
    if (next === undefined) this.#waiting.delete(idempotencyKey);
    else next.start();
  }
}
