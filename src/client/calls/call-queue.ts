import type { Call } from '../call.js';

/** The queue's array is compacted when more than this many slots, and more than half of all slots, are empty. */
const EMPTY_SLOTS_MAX = 1024;

/** A bounded FIFO queue of calls that wait for admission. */
export class CallQueue {
  #calls: (Call | undefined)[] = [];
  #head = 0;
  /** The memory used by the queued calls. */
  bytes = 0;
  /** The deadline of the call that joined last. */
  lastDeadlineMs = 0;

  constructor(private readonly limit: number) {}

  get isEmpty(): boolean {
    return this.first === undefined;
  }

  get size(): number {
    return this.isEmpty ? 0 : this.#calls.length - this.#head;
  }

  /** The call at the front of the queue, skipping calls that timed out or were aborted. */
  get first(): Call | undefined {
    while (this.#head < this.#calls.length && this.#calls[this.#head]!.phase === 'ended') this.leave();
    return this.#calls[this.#head];
  }

  /** Appends the call. Returns false if the queue is full. */
  join(call: Call): boolean {
    if (this.size >= this.limit) return false;
    call.phase = 'queued';
    call.wasQueued = true;
    this.#calls.push(call);
    this.lastDeadlineMs = call.deadlineMs;
    this.bytes += call.bytes;
    return true;
  }

  /** Removes the call at the front of the queue. */
  leave(): void {
    this.bytes -= this.#calls[this.#head]!.bytes;
    this.#calls[this.#head] = undefined;
    this.#head += 1;
    const isMostlyEmpty = this.#head > EMPTY_SLOTS_MAX && this.#head > this.#calls.length / 2;
    if (!isMostlyEmpty && this.#head < this.#calls.length) return;
    this.#calls = this.#calls.slice(this.#head);
    this.#head = 0;
  }
}
