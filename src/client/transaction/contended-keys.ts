/** Remembers the keys on which a client's transactions conflict, and queues the transactions that want them. */
import type { Clock } from '../../ports/clock.js';

/** Forgetting a key costs one more conflict. */
const KEYS_MAX = 1_000;
const CONTENDED_MS = 3_000;

interface Waiter {
  /** Whether the waiter may start early, together with others. */
  readonly mayRunEarly: boolean;
  start(turn: 'exclusive' | 'early'): void;
}

export class ContendedKeys {
  /** The least recently marked key comes first. */
  readonly #untilMs = new Map<string, number>();
  readonly #queues = new Map<string, Set<Waiter>>();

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
    const queue = this.#queues.get(key);
    if (!isWritten) this.#untilMs.delete(key);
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
