/** Remembers the keys on which a client's transactions conflict, and queues the transactions that want them. */
import type { Clock } from '../../ports/clock.js';

/** The maximum number of contended keys to track. An evicted key is tracked again after its next conflict. */
const KEYS_MAX = 1_000;
const CONTENTION_TTL_MS = 3_000;

interface Waiter {
  /** Whether the waiter may start early, together with others. */
  readonly mayRunEarly: boolean;
  start(turn: 'exclusive' | 'early'): void;
}

export class ContendedKeys {
  /** The least recently marked key comes first. */
  readonly #contendedUntilMs = new Map<string, number>();
  readonly #queues = new Map<string, Set<Waiter>>();

  constructor(private readonly clock: Clock) {}

  has(key: string): boolean {
    const untilMs = this.#contendedUntilMs.get(key);
    return untilMs !== undefined && this.clock.monotonicMs() < untilMs;
  }

  mark(key: string): void {
    this.#contendedUntilMs.delete(key);
    this.#contendedUntilMs.set(key, this.clock.monotonicMs() + CONTENTION_TTL_MS);
    if (this.#contendedUntilMs.size > KEYS_MAX)
      this.#contendedUntilMs.delete(this.#contendedUntilMs.keys().next().value!);
  }

  /**
   * Records a commit that used the key. If the commit only read the key, queued transactions may start early, because
   * readers do not conflict.
   */
  committed(key: string, isWritten: boolean): void {
    const queue = this.#queues.get(key);
    if (!isWritten) this.#contendedUntilMs.delete(key);
    if (queue === undefined || queue.size === 1) return;
    if (isWritten) return this.mark(key);
    // The transactions behind this one probably see the same value, and do not write it either.
    for (const waiter of [...queue].slice(1).filter(({ mayRunEarly }) => mayRunEarly)) {
      queue.delete(waiter);
      waiter.start('early');
    }
  }

  /** Starts the waiter when all earlier ones have left the key's queue. Returns a function that leaves it. */
  enqueue(key: string, waiter: Waiter): () => void {
    const queue = this.#queues.get(key) ?? new Set();
    this.#queues.set(key, queue.add(waiter));
    if (queue.size === 1) waiter.start('exclusive');
    return () => {
      const [first, next] = queue;
      queue.delete(waiter);
      if (first !== waiter) return;
      if (next === undefined) this.#queues.delete(key);
      else next.start('exclusive');
    };
  }
}
