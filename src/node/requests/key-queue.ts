/**
 * Allows one two-phase Paxos round per key at a time, because concurrent rounds would preempt each other. Writes that
 * queue up in the meantime are combined into one round (docs/protocol.md rule 13).
 */
import { TransientMap } from '../../core/util/transient-map.js';
import type { Micros } from '../../core/register/ballot.js';
import type { Proposer } from '../../core/register/proposer.js';

export interface QueuedCall {
  /** Whether the call has finished or timed out. The queue skips such calls. */
  readonly hasEnded: boolean;
  /** The operation time of a retried owner write. Retries go ahead of all other calls, oldest first (rule 6f). */
  readonly retryTime?: Micros | undefined;
  /** Called on a waiting call when another round has chosen a state, which may already decide its writes. */
  onChosen?(replicas: readonly string[], proposer: Proposer): void;
  /** Starts the call when it reaches the head of the queue. It must call {@link KeyQueue.leave} when it ends. */
  enter(): void;
  /** Merges another call's operations into this call. Returns false if they cannot be combined. */
  absorb(other: QueuedCall): boolean;
}

interface WaitingCalls {
  waiting: QueuedCall[];
}

export class KeyQueue {
  readonly #queues = new TransientMap<string, WaitingCalls>();

  isBusy(key: string): boolean {
    return this.#queues.has(key);
  }

  /** Whether a call waits behind the running one. */
  hasWaiting(key: string): boolean {
    return this.#queues.get(key)?.waiting.some((call) => !call.hasEnded) === true;
  }

  join(key: string, call: QueuedCall): void {
    const queue = this.#queues.get(key);
    if (queue === undefined) {
      this.#queues.set(key, { waiting: [] });
      return call.enter();
    }
    const { waiting } = queue;
    const { retryTime: time = Infinity } = call;
    const position = waiting.findLastIndex(({ retryTime = Infinity }) => retryTime <= time) + 1;
    const before = waiting.findLast((other, index) => index < position && !other.hasEnded);
    if (before?.absorb(call) !== true) waiting.splice(position, 0, call);
  }

  /** Shows the result of a successful round to the key's waiting calls. */
  chosen(key: string, replicas: readonly string[], proposer: Proposer): void {
    for (const call of this.#queues.get(key)?.waiting.slice() ?? []) call.onChosen?.(replicas, proposer);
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
