/**
 * One contender's view of the clients that wait for a lock. The queue has its own key, so waiters never conflict with
 * the holder's renewals. That key extends the lock's key, so the same prefix permissions cover both.
 */
import { keyProblem } from '../../core/limits/key-value-limits.js';
import { pause } from '../calls/aborts.js';
import { refuse } from '../calls/settings.js';
import { CLEANUP_TIMEOUT_MS, isConflict, SKEW_MARGIN_MS, type LockContext } from './lock.js';
import { LOCK_QUEUE_SUFFIX } from '../../core/requests/lock-queue.js';

/**
 * The base TTL of a waiter's queue entry. The TTL grows with the queue's length, to limit the total rate of refresh
 * writes.
 */
const ENTRY_TTL_MS = 4_000;
const ENTRY_TTL_PER_WAITER_MS = 100;
const ENTRY_TTL_MAX_MS = 60_000;
const CONFLICT_BACKOFF_MS = 20;

interface Waiter {
  readonly id: string;
  /** The position in the queue. A waiter whose entry expired in an outage rejoins with the same ticket. */
  readonly ticket: number;
  readonly expiresAtMs: number;
}

/**
 * Listings recognize a queue by the names and order of its fields, including nested ones (core/requests/lock-queue.ts).
 */
interface QueueRecord {
  readonly waiters: readonly Waiter[];
  /** Unused, but part of the stored format. This SDK writes null, and ignores any object. */
  readonly inferred: object | null;
}

export class WaitQueue {
  readonly #key: string;
  /**
   * False if the queue's key (the lock's key plus a suffix) would exceed the key size limit. The lock then has no
   * queue.
   */
  readonly #isEnabled: boolean;
  #waiters: readonly Waiter[] = [];
  #version = 'absent';
  #ticket: number | undefined;
  #refreshAtMs = 0;
  #reads = 0;
  #fastestReadMs = Infinity;

  constructor(
    private readonly context: LockContext,
    lockKey: string,
    private readonly id: string,
  ) {
    this.#key = lockKey + LOCK_QUEUE_SUFFIX;
    this.#isEnabled = keyProblem(this.#key) === undefined;
  }

  /** The number of live waiters ahead of this contender. */
  get position(): number {
    return this.#otherLiveWaiters().filter(({ ticket }) => ticket < (this.#ticket ?? Infinity)).length;
  }

  /** The duration of the fastest read. It is 0 until there are two, because a single one may have been delayed. */
  get roundTripMs(): number {
    return this.#reads < 2 ? 0 : this.#fastestReadMs;
  }

  async read(options: { readonly signal?: AbortSignal | undefined; readonly timeoutMs?: number }): Promise<void> {
    if (!this.#isEnabled) return;
    const { calls, clock } = this.context;
    const startedMs = clock.monotonicMs();
    const { found, value, version } = await calls.get(this.#key, { level: 'QUORUM', ...options });
    this.#reads += 1;
    this.#fastestReadMs = Math.min(this.#fastestReadMs, clock.monotonicMs() - startedMs);
    if (found && !isQueue(value))
      refuse(`${JSON.stringify(this.#key)} holds a value that is not a lock queue: use another key for the lock`);
    this.#waiters = found ? (value as QueueRecord).waiters : [];
    this.#version = found ? version! : 'absent';
  }

  /** Adds this caller to the lock's wait queue, or extends the TTL of its entry if a refresh is due. */
  async join(): Promise<void> {
    const nowMs = this.context.clock.monotonicMs();
    if (this.#isInQueue && nowMs < this.#refreshAtMs) return;
    const others = this.#otherLiveWaiters();
    const clusterMs = this.context.clusterClock.estimateMs(nowMs);
    const ttlMs = Math.min(ENTRY_TTL_MS + others.length * ENTRY_TTL_PER_WAITER_MS, ENTRY_TTL_MAX_MS);
    this.#ticket ??= Math.max(clusterMs, ...others.map(({ ticket }) => ticket + 1));
    const own: Waiter = { id: this.id, ticket: this.#ticket, expiresAtMs: clusterMs + ttlMs };
    await this.#write([...others, own]);
    this.#refreshAtMs = nowMs + ttlMs / 4;
  }

  /** Removes this caller from the lock's wait queue. Never rejects, because an entry that is left behind expires. */
  async leave(): Promise<void> {
    const { clock, random } = this.context;
    if (this.#ticket === undefined) return;
    const deadlineMs = clock.monotonicMs() + CLEANUP_TIMEOUT_MS;
    while (clock.monotonicMs() < deadlineMs) {
      try {
        await this.read({ timeoutMs: CLEANUP_TIMEOUT_MS });
        if (!this.#isInQueue) return;
        return await this.#write(this.#otherLiveWaiters());
      } catch (error) {
        if (!isConflict(error)) return;
        await pause(clock, random.unit() * CONFLICT_BACKOFF_MS, undefined);
      }
    }
  }

  get #isInQueue(): boolean {
    return this.#waiters.some(({ id }) => id === this.id);
  }

  /**
   * Returns the other unexpired waiters. Ignores entries with an impossibly late expiry, written before a clock was set
   * back.
   */
  #otherLiveWaiters(): Waiter[] {
    const nowMs = this.context.clusterClock.estimateMs(this.context.clock.monotonicMs());
    const limitMs = nowMs + ENTRY_TTL_MAX_MS + SKEW_MARGIN_MS;
    return this.#waiters.filter(
      ({ id, expiresAtMs }) => id !== this.id && expiresAtMs > nowMs && expiresAtMs <= limitMs,
    );
  }

  async #write(waiters: readonly Waiter[]): Promise<void> {
    if (!this.#isEnabled) return;
    const { calls } = this.context;
    const expect = this.#version;
    if (waiters.length === 0) {
      await calls.delete(this.#key, { expect, timeoutMs: CLEANUP_TIMEOUT_MS });
      this.#version = 'absent';
    } else {
      const record: QueueRecord = { waiters, inferred: null };
      this.#version = (await calls.compareAndSet(this.#key, record, { expect, ttlMs: ENTRY_TTL_MAX_MS })).version;
    }
    this.#waiters = waiters;
  }
}

function isQueue(value: unknown): boolean {
  const { waiters, inferred } = (value ?? {}) as Partial<QueueRecord>;
  const isWaiter = (waiter: Partial<Waiter> | null): boolean => typeof waiter?.ticket === 'number';
  return typeof inferred === 'object' && Array.isArray(waiters) && waiters.every(isWaiter);
}
