/** Serializes one client's lightweight transactions per key, because concurrent ones would only contend in Paxos. */
import type { Reply } from '../../core/requests/request.js';

export class LwtQueue {
  /** The last queued transaction for each key. */
  readonly #last = new Map<string, Promise<unknown>>();
  readonly #running = new Map<string, Promise<Reply>>();

  /**
   * Calls `run` after the key's earlier transactions finish or time out. `identity` identifies the operation: a retry
   * shares the running attempt's reply, so no attempt continues after the caller has a result.
   */
  enqueue(key: string, identity: string, run: () => Promise<Reply>): Promise<Reply> {
    const same = this.#running.get(identity);
    if (same !== undefined) return same;
    const reply = (this.#last.get(key) ?? Promise.resolve()).then(run, run).finally(() => {
      this.#running.delete(identity);
      if (this.#last.get(key) === reply) this.#last.delete(key);
    });
    this.#running.set(identity, reply);
    this.#last.set(key, reply);
    return reply;
  }
}
