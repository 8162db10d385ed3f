/**
 * Lets a write with an idempotency key reply before its record has the outcome (docs/protocol.md rule 20j). The outcome
 * is then stored with this node's next such write, so that the two share a frame and a disk sync.
 */
import { LARGE_VALUE_BYTES } from '../../core/defaults.js';
import { isOutcomeLookup } from '../../core/register/operation.js';
import { sizeOf, type MutateRequest, type Reply } from '../../core/requests/request.js';
import type { TickListener } from '../requests/calls-in-progress.js';
import type { IdempotencyContext } from './context.js';

/** How long an outcome waits for another write. */
const WAIT_MS = 20;
/** With this many outcomes unstored, replies wait for their records, which slows the callers down. */
export const DEFERRED_OUTCOMES_MAX = 256;

export class DeferredOutcomes implements TickListener {
  #waiting: (() => void)[] = [];
  #flushAtMs = 0;
  /** Counts the outcomes that are waiting or being stored. */
  #unstoredCount = 0;
  #isStopped = false;

  constructor(private readonly context: IdempotencyContext) {}

  /** Whether the reply may be sent before its outcome is stored. */
  allows(request: MutateRequest, reply: Reply): boolean {
    const { shapes } = this.context;
    if (!('isRetained' in reply) || this.#isStopped || this.#unstoredCount >= DEFERRED_OUTCOMES_MAX) return false;
    // An LWW write would erase the retained outcome.
    if (shapes.ordersByTime || reply.receipt?.guarantee !== 'linearizable') return false;
    // Never defer the outcome of a look-up. The key retains that outcome under the look-up's own fingerprint, which
    // does not match the delayed write that the look-up must prevent.
    if (isOutcomeLookup(request.operation.mutation)) return false;
    // The request stays in memory, but admission control stops counting it.
    return sizeOf(request) <= LARGE_VALUE_BYTES;
  }

  /** Schedules `store`, which must lead to one call of {@link ended}. */
  add(store: () => void): void {
    this.#unstoredCount += 1;
    if (this.#waiting.push(store) > 1) return;
    this.#flushAtMs = this.context.clock.monotonicMs() + WAIT_MS;
    this.context.calls.begins(this);
  }

  ended(): void {
    this.#unstoredCount -= 1;
  }

  tick(nowMs: number): void {
    if (nowMs >= this.#flushAtMs) this.flush();
  }

  flush(): void {
    const waiting = this.#waiting;
    if (waiting.length === 0) return;
    this.#waiting = [];
    this.context.calls.ends(this);
    for (const store of waiting) store();
  }

  /** Turns the waiting outcomes into requests, which a shutdown waits for. */
  stop(): void {
    this.#isStopped = true;
    this.flush();
  }
}
