/** Serializes one client's lightweight transactions per key, because concurrent ones would only contend in Paxos. */
import type { Reply } from '../../core/requests/request.js';

export class LwtQueue {
  /** The last queued transaction for each key. */
  readonly #lastQueuedByKey = new Map<string, Promise<unknown>>();
  readonly #repliesByOperation = new Map<string, Promise<Reply>>();

  /**
   * Calls `run` after the key's earlier transactions finish or time out. `identity` identifies the operation: a retry
   * shares the running attempt's reply, so no attempt continues after the caller has a result.
   */
  enqueue(key: string, identity: string, run: () => Promise<Reply>): Promise<Reply> {
    const same = this.#repliesByOperation.get(identity);
    if (same !== undefined) return same;
    const reply = (this.#lastQueuedByKey.get(key) ?? Promise.resolve()).then(run, run).finally(() => {
      this.#repliesByOperation.delete(identity);
      if (this.#lastQueuedByKey.get(key) === reply) this.#lastQueuedByKey.delete(key);
    });
    this.#repliesByOperation.set(identity, reply);
    this.#lastQueuedByKey.set(key, reply);
    return reply;
  }
}
