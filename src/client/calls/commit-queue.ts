/**
 * A separate queue for commits. Each costs several replicated writes per key, so a burst within `maxInFlight` would
 * time out on the nodes with unknown outcomes. Commits wait in the client instead, where a failure is definite.
 */
import type { FulcrumError } from '../../core/errors.js';
import type { Call } from '../call.js';
import * as failures from '../failures.js';
import { BacklogEstimator } from './backlog-estimator.js';
import { CallQueue } from './call-queue.js';

const KEYS_IN_FLIGHT_MAX = 1_024;
/**
 * The largest fraction of a commit's timeout that is reserved for executing the commit, and so cannot be spent
 * queueing.
 */
const RESERVED_TIMEOUT_FRACTION = 0.25;

export class CommitQueue {
  readonly line: CallQueue;
  #inFlight = 0;
  #keysInFlight = 0;
  /** The throughput estimate, kept only while commits are queued. */
  #backlog: BacklogEstimator | undefined;

  constructor(limit: number) {
    this.line = new CallQueue(limit);
  }

  get hasCapacity(): boolean {
    return this.#keysInFlight < KEYS_IN_FLIGHT_MAX;
  }

  began({ keyCount }: Call): void {
    this.#inFlight += 1;
    this.#keysInFlight += keyCount;
  }

  ended({ keyCount, last }: Call, nowMs: number): void {
    if (this.line.isEmpty) this.#backlog = undefined;
    else if (last !== null && last.sentMs > 0)
      (this.#backlog ??= new BacklogEstimator()).record(nowMs - last.sentMs, this.#inFlight);
    this.#inFlight -= 1;
    this.#keysInFlight -= keyCount;
  }

  /** Decides whether to send, hold or fail a commit that has waited. */
  decide(call: Call, nowMs: number): 'send' | 'hold' | FulcrumError {
    const { deadlineMs, startedMs, commitReserveMs } = call;
    const leftMs = deadlineMs - nowMs;
    if (leftMs < Math.min(commitReserveMs, RESERVED_TIMEOUT_FRACTION * (deadlineMs - startedMs)))
      return failures.queueTimeoutError(call);
    return this.#backlog?.maySend(leftMs, this.#inFlight, Infinity) === false ? 'hold' : 'send';
  }
}

export function isCommit({ commitReserveMs }: Call): boolean {
  return commitReserveMs > 0;
}
