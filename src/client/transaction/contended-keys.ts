/** Remembers the keys on which a client's transactions conflict, and queues the transactions that want them. */
import type { Clock } from '../../ports/clock.js';

/** Forgetting a key costs one more conflict. */
const KEYS_MAX = 1_000;
const CONTENDED_MS = 3_000;

export class ContendedKeys {
  /** The least recently marked key comes first. */
  readonly #untilMs = new Map<string, number>();
  readonly #queues = new Map<string, Set<() => void>>();

  constructor(private readonly clock: Clock) {}

  has(key: string): boolean {
    const untilMs = this.#untilMs.get(key);
    return untilMs !== undefined && this.clock.monotonicMs() < untilMs;
  }

  mark(key: string): void {
    this.#untilMs.delete(key);
    this.#untilMs.set(key, this.clock.monotonicMs() + CONTENDED_MS);
    if (this.#untilMs.size > KEYS_MAX) this.#untilMs.delete(this.#untilMs.keys().next().value!);
  }

  /** Transactions that only read a key do not conflict, so they must not keep each other queued. */
  committed(key: string, isWritten: boolean): void {
    if (!isWritten) this.#untilMs.delete(key);
    else if ((this.#queues.get(key)?.size ?? 0) > 1) this.mark(key);
  }

  /** Calls `start` when all earlier callers have left the key's queue. Returns a function that leaves it. */
  enqueue(key: string, start: () => void): () => void {
    const queue = this.#queues.get(key) ?? new Set();
    this.#queues.set(key, queue.add(start));
    if (queue.size === 1) start();
    return () => {
      const [first, next] = queue;
      queue.delete(start);
      if (first !== start) return;
      if (next === undefined) this.#queues.delete(key);
      else next();
    };
  }
}
