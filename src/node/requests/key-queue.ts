/**
 * Allows one two-phase Paxos round per key at a time, because concurrent rounds would preempt each other. Writes that
 * queue up in the meantime are combined into one round (docs/protocol.md rule 13).
 */
import { TransientMap } from '../../core/transient-map.js';

export interface QueuedCall {
  /** Whether the call has finished or timed out. The queue skips such calls. */
  readonly hasEnded: boolean;
  /** Starts the call when it reaches the head of the queue. It must call {@link KeyQueue.leave} when it ends. */
  enter(): void;
  /** Merges another call's operations into this call. Returns false if they cannot be combined. */
  absorb(other: QueuedCall): boolean;
}

interface Waiting {
  waiting: QueuedCall[];
}

export class KeyQueue {
  readonly #queues = new TransientMap<string, Waiting>();

  isBusy(key: string): boolean {
    return this.#queues.has(key);
  }

  join(key: string, call: QueuedCall): void {
    const queue = this.#queues.get(key);
    if (queue === undefined) {
      this.#queues.set(key, { waiting: [] });
      call.enter();
    } else if (!(queue.waiting.findLast((waiting) => !waiting.hasEnded)?.absorb(call) ?? false))
      queue.waiting.push(call);
  }

  /** Releases the key and starts the next waiting call. */
  leave(key: string): void {
    const queue = this.#queues.get(key);
    if (queue === undefined) return;
    const next = queue.waiting.find((call) => !call.hasEnded);
    if (next === undefined) this.#queues.delete(key);
    else {
      queue.waiting.splice(0, queue.waiting.indexOf(next) + 1);
      next.enter();
    }
  }
}
