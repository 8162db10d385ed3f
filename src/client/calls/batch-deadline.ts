/**
 * The deadline of one batch. A `timeoutMs` of the call or the client fixes it. The default timeout instead restarts
 * whenever the batch makes progress, which means that the cluster has decided the outcome of one of its entries.
 */
import { TOTAL_TIMEOUT_MS } from '../../core/defaults.js';
import type { Call, Waiter } from '../call.js';
import type { Dispatch } from './dispatch.js';
import type { CallOptions } from './options.js';

/** An answer that comes sooner would extend other entries too little to be worth a pass over all of them. */
const EXTENSION_MIN_MS = 50;

export interface EntryWaiter<R> extends Waiter<R> {
  /** Reports an answer before the entry ends, so that the calls that it starts get a full timeout. */
  readonly progressed: () => void;
}

export class BatchDeadline {
  /** The deadline of an entry that starts now, on the monotonic clock. */
  atMs: number;
  readonly isExtendable: boolean;
  /** The latest call of each entry in flight. An entry's position is its place in the order of starts. */
  readonly #inFlight = new Map<number, { readonly call: Call | undefined; readonly firstDeadlineMs: number }>();
  #highestAnsweredPosition = -1;

  /** Throws INVALID_ARGUMENT if the timeout is invalid. */
  constructor(
    readonly dispatch: Dispatch,
    options: CallOptions,
  ) {
    this.atMs = dispatch.deadline(options);
    this.isExtendable = dispatch.hasDefaultTimeout(options);
  }

  restart(): void {
    if (this.isExtendable) this.atMs = this.dispatch.deadline({});
  }

  started(position: number, call: Call | undefined): void {
    if (this.isExtendable) this.#inFlight.set(position, { call, firstDeadlineMs: this.atMs });
  }

  ended(position: number): void {
    this.#inFlight.delete(position);
  }

  /**
   * Restarts the timeout of the batch and of the later entries, which may be queued behind this one. An earlier entry
   * gets only one timeout from its own start, so that keys that are never answered make room for the others.
   */
  progressed(position: number): void {
    const answered = this.#inFlight.get(position);
    if (answered === undefined) return;
    this.restart();
    this.#highestAnsweredPosition = Math.max(this.#highestAnsweredPosition, position);
    if (this.atMs - answered.firstDeadlineMs < EXTENSION_MIN_MS) return;
    for (const [other, { call }] of this.#inFlight)
      if (call !== undefined)
        this.dispatch.extend(call, other > position ? this.atMs : call.startedMs + TOTAL_TIMEOUT_MS);
  }

  /** Whether the cluster has answered an entry that follows this one. */
  wasOvertaken(position: number): boolean {
    return position < this.#highestAnsweredPosition;
  }
}
