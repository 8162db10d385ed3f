/** A held lock, which renews itself until it is released or lost. */
import type { Timer } from '../../ports/clock.js';
import { toReleasedRecord, replaceRecordIfHeld, type LockRecord, type OwnLockRecord } from './lock-record.js';
import type { LockContext } from './lock.js';

/** The share of the TTL after which a lease is renewed. */
const RENEW_AT_TTL_FRACTION = 1 / 3;
const RETRY_MS = 100;
const WRITE_TIMEOUT_MS = 5_000;

/** A successful write of the lock record. */
interface Grant {
  readonly record: OwnLockRecord;
  readonly version: string;
  /** When the write began, on the monotonic clock. The lease ends `ttlMs` later. */
  readonly sinceMs: number;
  /** The machine's settled sleep at that moment. Any further sleep shortens the lease. */
  readonly sleptBeforeMs: number;
}

/** The leases of a client that have not ended, each with the function that ends it when the client closes. */
export type OpenLeases = Map<Lease, (callsEnded: Promise<void>) => Promise<void>>;

export class Lease implements AsyncDisposable {
  /**
   * The fencing token, which rises with every holder. A resource should refuse tokens below the highest it has seen.
   */
  readonly token: number;
  readonly #context: LockContext;
  readonly #openLeases: OpenLeases;
  readonly #lockLostController = new AbortController();
  #grant: Grant;
  #renewalTimer: Timer | undefined;
  #expiryTimer: Timer | undefined;
  #holdLimit: { readonly maxHoldMs: number; readonly endMs: number; readonly timer: Timer } | undefined;
  /** Whether the lease has reached `maxHoldMs`. The rest of its TTL is the holder's time to stop. */
  #isOverdue = false;
  #renewing: Promise<void> = Promise.resolve();
  #renewalError: unknown;
  #releasePromise: Promise<void> | undefined;
  #releaseError: Error | undefined;
  #isHeld = true;

  /** Internal: use `client.lock`. */
  constructor(
    context: LockContext,
    readonly key: string,
    grant: Grant,
    open: OpenLeases,
  ) {
    this.#context = context;
    this.#grant = grant;
    this.#openLeases = open;
    this.token = grant.record.token;
    open.set(this, (callsEnded) => this.#close(callsEnded));
    context.clusterClock.jumpListeners.add(this.#onTimeJump);
    this.#schedule();
  }

  /** Internal: starts counting `maxHoldMs`. */
  static limitHold(lease: Lease, maxHoldMs: number): void {
    const { clock } = lease.#context;
    const timer = clock.setTimer(maxHoldMs, () => lease.#markOverdue());
    lease.#holdLimit = { maxHoldMs, endMs: clock.monotonicMs() + maxHoldMs, timer };
  }

  /** Aborted when the lock is lost, `maxHoldMs` has passed or the client is closed, but not by `release`. */
  get signal(): AbortSignal {
    // Check the lease's expiry here too, because its timer fires late if the process was blocked or suspended.
    if (this.#context.clock.monotonicMs() >= (this.#holdLimit?.endMs ?? Infinity)) this.#markOverdue();
    if (this.#remainingTtlMs <= 0) this.#expire();
    return this.#lockLostController.signal;
  }

  /** The reason why `release` could not free the lock, which then expires after `ttlMs`. Otherwise undefined. */
  get releaseError(): Error | undefined {
    return this.#releaseError;
  }

  /** Frees the lock. Never rejects, so that it cannot hide the result of the protected work: see `releaseError`. */
  release(): Promise<void> {
    this.#releasePromise ??= this.#hasEnded ? Promise.resolve() : this.#free();
    return this.#releasePromise;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }

  /** The signal of a closed client's lease is aborted before the lease ends. */
  get #hasEnded(): boolean {
    return this.signal.aborted && !this.#isHeld;
  }

  /** Counts every forward step of the wall clock as a sleep, unless a node has shown that it was none. */
  get #remainingTtlMs(): number {
    const { clock, clusterClock } = this.#context;
    const { record, sinceMs, sleptBeforeMs } = this.#grant;
    const sleptMs = clusterClock.presumedSleepMs() + clusterClock.settledSleepMs - sleptBeforeMs;
    return sinceMs + record.ttlMs - sleptMs - clock.monotonicMs();
  }

  /** Renews at once, because contenders judge the stored expiry by the new time. Timers do not count a sleep. */
  readonly #onTimeJump = (): void => {
    this.#scheduleExpiry();
    if (this.#renewalTimer === undefined) return;
    this.#renewalTimer.cancel();
    this.#renewAfter(0);
  };

  #scheduleExpiry(): void {
    this.#expiryTimer?.cancel();
    this.#expiryTimer = this.#context.clock.setTimer(Math.max(0, this.#remainingTtlMs), () => this.#expire());
  }

  #schedule(): void {
    const { clock, clusterClock } = this.#context;
    const { ttlMs, expiresAtMs } = this.#grant.record;
    this.#scheduleExpiry();
    const leftMs = Math.min(this.#remainingTtlMs, expiresAtMs - clusterClock.estimateMs(clock.monotonicMs()));
    this.#renewAfter(leftMs - ttlMs * (1 - RENEW_AT_TTL_FRACTION));
  }

  #renewAfter(delayMs: number): void {
    this.#renewalTimer = this.#context.clock.setTimer(Math.max(0, delayMs), () => {
      this.#renewalTimer = undefined;
      this.#renewing = this.#renew();
    });
  }

  async #renew(): Promise<void> {
    if (this.#hasEnded || this.#isOverdue) return;
    const { clock, clusterClock } = this.#context;
    const [sinceMs, sleptBeforeMs] = [clock.monotonicMs(), clusterClock.settledSleepMs];
    const { record: held, sinceMs: heldSinceMs } = this.#grant;
    // A starting node may report a time in the past. An expiry based on that time would let a contender take the lock.
    const extendedMs = held.expiresAtMs + Math.floor(sinceMs - heldSinceMs);
    const record = { ...held, expiresAtMs: Math.max(extendedMs, clusterClock.latestMs(sinceMs) + held.ttlMs) };
    try {
      const version = await this.#write(record, Math.min(Math.max(1, this.#remainingTtlMs), WRITE_TIMEOUT_MS));
      if (version === undefined) return this.#markLost('another client has taken it, or its key was changed');
      this.#grant = { record, version, sinceMs, sleptBeforeMs };
      this.#renewalError = undefined;
      if (this.#isHeld) this.#schedule();
    } catch (error) {
      this.#renewalError = error;
      if (this.#isHeld) this.#renewAfter(RETRY_MS);
    }
  }

  async #free(): Promise<void> {
    this.#stop();
    await this.#renewing;
    try {
      await this.#write(toReleasedRecord(this.#grant.record), WRITE_TIMEOUT_MS);
    } catch (error) {
      this.#releaseError = error as Error;
    }
    this.#openLeases.delete(this);
  }

  #write(next: LockRecord, timeoutMs: number): Promise<string | undefined> {
    const { record: own, version } = this.#grant;
    return replaceRecordIfHeld(this.#context, { key: this.key, own, version, next, timeoutMs });
  }

  /** Tells the holder to stop, but keeps the lock for the calls that it has started. */
  async #close(callsEnded: Promise<void>): Promise<void> {
    if (this.#isHeld) this.#abort('its client was closed');
    await callsEnded;
    await this.release();
  }

  #markOverdue(): void {
    if (!this.#isHeld || this.#isOverdue) return;
    this.#isOverdue = true;
    this.#abort(`it has been held for its maxHoldMs of ${this.#holdLimit!.maxHoldMs} ms. Stop the work and release it`);
  }

  #expire(): void {
    // Without a release, the record would stay, and a later waiter would wait for a whole TTL again.
    if (this.#isOverdue && this.#isHeld) this.#releasePromise = this.#free();
    else this.#markLost('it could not be renewed in time', this.#renewalError);
  }

  #markLost(reason: string, cause?: unknown): void {
    if (!this.#isHeld) return;
    this.#stop();
    this.#openLeases.delete(this);
    this.#abort(reason, cause);
  }

  #abort(reason: string, cause?: unknown): void {
    this.#lockLostController.abort(new Error(`the lock ${JSON.stringify(this.key)} is lost: ${reason}`, { cause }));
  }

  #stop(): void {
    this.#isHeld = false;
    this.#context.clusterClock.jumpListeners.delete(this.#onTimeJump);
    this.#renewalTimer?.cancel();
    this.#expiryTimer?.cancel();
    this.#holdLimit?.timer.cancel();
  }
}
