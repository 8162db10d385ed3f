/**
 * The locks that one client holds or awaits. Calls for one key queue locally, and only the first contacts the cluster.
 */
import { onAbort, pause } from '../calls/aborts.js';
import { Acquisition } from './acquisition.js';
import type { Lease, OpenLeases } from './lease.js';
import {
  CLEANUP_TIMEOUT_MS,
  lockRequest,
  lockNotAcquiredError,
  lockTimeoutError,
  type LockContext,
  type LockOptions,
  type LockRequest,
} from './lock.js';

const CLIENT_CLOSED_MESSAGE = 'this client is closed';
/** Timers cannot be infinite, so an unlimited wait is made of pauses of this length. */
const PAUSE_MAX_MS = 3_600_000;

interface LocalWaiter {
  readonly acquisition: Acquisition;
  wake?: () => void;
}

export class Locks {
  readonly #leases: OpenLeases = new Map();
  readonly #queues = new Map<string, Set<LocalWaiter>>();
  readonly #pendingAcquisitions = new Map<Promise<Lease>, () => void>();
  #isClosed = false;

  constructor(private readonly context: LockContext) {}

  async acquire(key: string, options: LockOptions): Promise<Lease> {
    const request = lockRequest(key, options, this.context.clock.monotonicMs());
    if (this.#isClosed) throw lockNotAcquiredError('UNAVAILABLE', key, CLIENT_CLOSED_MESSAGE);
    const cancel = new AbortController();
    const abort = (): void =>
      cancel.abort(lockNotAcquiredError('ABORTED', key, 'the caller aborted', request.signal?.reason));
    if (request.signal?.aborted === true) abort();
    const stopListening = onAbort(request.signal, abort);
    const acquiring = this.#acquireInOrder({ ...request, signal: cancel.signal });
    this.#pendingAcquisitions.set(acquiring, () =>
      cancel.abort(lockNotAcquiredError('UNAVAILABLE', key, CLIENT_CLOSED_MESSAGE)),
    );
    try {
      return await acquiring;
    } catch (error) {
      cancel.signal.throwIfAborted();
      throw error;
    } finally {
      stopListening();
      this.#pendingAcquisitions.delete(acquiring);
    }
  }

  /**
   * Rejects waiting calls and aborts leases, whose locks stay held until `callsEnded` resolves. Returns the cleanup that
   * must settle before the connections close.
   */
  close(callsEnded: Promise<void>): Promise<unknown>[] {
    this.#isClosed = true;
    for (const cancel of this.#pendingAcquisitions.values()) cancel();
    return [...this.#pendingAcquisitions.keys(), ...[...this.#leases.values()].map((end) => end(callsEnded))];
  }

  async #acquireInOrder(request: LockRequest): Promise<Lease> {
    const { key, signal } = request;
    const queue = this.#queues.get(key) ?? new Set();
    const waiter: LocalWaiter = { acquisition: new Acquisition(this.context, request, this.#leases) };
    this.#queues.set(key, queue.add(waiter));
    try {
      await this.#waitUntilFirst(queue, waiter, request);
      const lease = await waiter.acquisition.run();
      if (signal?.aborted === true) await lease.release();
      signal?.throwIfAborted();
      return lease;
    } finally {
      waiter.acquisition.firstOutcome.resolve(undefined);
      queue.delete(waiter);
      const [next] = queue;
      if (next === undefined) this.#queues.delete(key);
      else next.wake?.();
    }
  }

  async #waitUntilFirst(queue: Set<LocalWaiter>, waiter: LocalWaiter, request: LockRequest): Promise<void> {
    const { clock } = this.context;
    for (let [first] = queue; first !== waiter; [first] = queue) {
      request.signal?.throwIfAborted();
      const leftMs = request.deadlineMs - clock.monotonicMs();
      if (leftMs <= 0) {
        // The first call may have only just begun, and not know the holder yet.
        const { acquisition } = first!;
        await pause(clock, CLEANUP_TIMEOUT_MS, request.signal, acquisition.firstOutcome.promise);
        waiter.acquisition.owner = acquisition.owner; // A call behind this one may ask for it in turn.
        throw lockTimeoutError(request.key, acquisition.failure, acquisition.owner);
      }
      const woken = new Promise<void>((wake) => Object.assign(waiter, { wake }));
      await pause(clock, Math.min(leftMs, PAUSE_MAX_MS), request.signal, woken);
    }
  }
}
