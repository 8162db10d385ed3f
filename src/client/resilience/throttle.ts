/** A rate limiter with a FIFO queue, in which each caller waits until its own deadline. */
import { THROTTLE_WAITING_MAX, TOTAL_TIMEOUT_MS } from '../../core/defaults.js';
import { FulcrumError } from '../../core/errors.js';
import type { Clock, Timer } from '../../ports/clock.js';
import { checkNumericOption } from '../../core/options/numeric-options.js';
import { checkOptions, type OptionNames } from '../../core/options/option-names.js';
import { FairQueueEntry, FairQueue, type TrafficClass } from './fair-queue.js';
import { TOKEN_BUCKET_OPTION_NAMES, TokenBucket, type TokenBucketOptions } from '../../core/limits/token-bucket.js';

export interface ThrottleOptions extends TokenBucketOptions {
  /** The maximum number of waiting callers. Further callers are refused immediately. Default: 10000. */
  readonly maxWaiting?: number | undefined;
}

export interface TakeOptions {
  /** The number of tokens to take, from 0 to `burst`. Fractions are allowed. Default: 1. */
  readonly cost?: number | undefined;
  /** The longest wait, in milliseconds. Default: 5000; 0 never waits. */
  readonly timeoutMs?: number | undefined;
  /** Cancels the wait. `take` then rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

export const THROTTLE_OPTIONS: OptionNames<ThrottleOptions> = { ...TOKEN_BUCKET_OPTION_NAMES, maxWaiting: true };
const TAKE_OPTION_NAMES: OptionNames<TakeOptions> = { cost: true, timeoutMs: true, signal: true };

/** The clock that a throttle needs: monotonic time and timers. */
export type ThrottleClock = Pick<Clock, 'monotonicMs' | 'setTimer'>;

/** The longest timer delay. Node and browsers fire longer timers immediately. */
const TIMER_MS_MAX = 2 ** 31 - 1;

class Waiter extends FairQueueEntry {
  constructor(
    traffic: TrafficClass,
    cost: number,
    readonly deadlineMs: number,
    readonly resolve: () => void,
    readonly reject: (reason: unknown) => void,
  ) {
    super(traffic, cost);
  }

  /** Cancels the deadline timer and removes the abort listener. */
  unwatch: () => void = () => undefined;
}

/**
 * Grants the tokens of a `TokenBucket` in strict FIFO order, so cheap requests cannot starve an expensive one. As in
 * Go's x/time/rate, a request that cannot be served in time is refused immediately. It fails with THROTTLED and a
 * `retryAfterMs`, and takes no tokens.
 *
 * Set `burst` to at least 20 ms of the rate. With less, late timers lower the effective rate.
 *
 * @throws INVALID_ARGUMENT for invalid options.
 * @example
 * import { systemClock } from 'fulcrum-kv';
 * const throttle = new Throttle({ ratePerSecond: 50, burst: 10 }, systemClock);
 * await throttle.take({ timeoutMs: 200 });
 * await kv.put('greeting', 'hello');
 */
export class Throttle {
  readonly #clock: ThrottleClock;
  readonly #bucket: TokenBucket;
  readonly #maxWaiting: number;
  readonly #queue = new FairQueue<Waiter>();
  /** Fires when the first waiter's tokens are available. */
  #timer: Timer | undefined;

  constructor(options: ThrottleOptions, clock: ThrottleClock) {
    this.#clock = clock;
    this.#bucket = new TokenBucket(options);
    this.#maxWaiting = checkNumericOption('maxWaiting', options.maxWaiting ?? THROTTLE_WAITING_MAX, {
      min: 0,
      integer: true,
    });
  }

  get waiting(): number {
    return this.#queue.size;
  }

  /** The capacity of the bucket, which is also the highest allowed cost. */
  get burst(): number {
    return this.#bucket.burst;
  }

  /** Takes `cost` tokens without waiting. Returns false if there are too few or other callers are waiting. */
  tryTake(cost = 1): boolean {
    this.#validateCost(cost);
    return this.waiting === 0 && this.#bucket.tryTake(cost, this.#clock.monotonicMs()).granted;
  }

  /**
   * Waits for the tokens and takes them. Rejects with the signal's reason if it is aborted.
   *
   * @throws THROTTLED (definite, retryable, with `retryAfterMs`) if the wait would be too long or the queue is full.
   * @throws INVALID_ARGUMENT if `cost` exceeds `burst`.
   */
  async take(options: TakeOptions = {}): Promise<void> {
    checkOptions('take', options, TAKE_OPTION_NAMES);
    const { cost = 1, signal } = options;
    const timeoutMs = checkNumericOption('timeoutMs', options.timeoutMs ?? TOTAL_TIMEOUT_MS, {
      min: 0,
      max: TIMER_MS_MAX,
    });
    await this.takeFor('application', cost, timeoutMs, signal);
  }

  /** Internal: like `take`, but waits in the queue of one class of traffic. The classes share the rate fairly. */
  async takeFor(traffic: TrafficClass, cost: number, timeoutMs: number, signal?: AbortSignal): Promise<void> {
    signal?.throwIfAborted();
    if (this.tryTake(cost)) return;
    const waitMs = this.#waitMs({ traffic, cost }, this.#clock.monotonicMs());
    if (waitMs > timeoutMs) throw this.#waitTooLongError(waitMs);
    const maxWaiting = Math.max(this.#maxWaiting, traffic === 'application' ? 0 : THROTTLE_WAITING_MAX);
    if (this.#queue.sizeOf(traffic) >= maxWaiting) throw this.#queueFullError(waitMs);
    await this.#wait(traffic, cost, Math.min(timeoutMs, TIMER_MS_MAX), signal);
  }

  /** Internal: returns tokens that were taken but not needed. A negative number takes further tokens. */
  refund(tokens: number): void {
    this.#bucket.charge(-tokens);
    if (this.waiting > 0) this.#grantTokens();
  }

  /** Rejects all waiters with `reason` and cancels all timers. */
  stop(reason: Error): void {
    for (let waiter = this.#queue.first; waiter !== undefined; waiter = this.#queue.first) {
      this.#removeWaiter(waiter);
      waiter.reject(reason);
    }
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #wait(traffic: TrafficClass, cost: number, timeoutMs: number, signal: AbortSignal | undefined): Promise<void> {
    return new Promise((resolve, reject) => {
      const waiter = new Waiter(traffic, cost, this.#clock.monotonicMs() + timeoutMs, resolve, reject);
      const abandon = (): void => this.#giveUp(waiter, signal!.reason);
      const deadline = this.#clock.setTimer(timeoutMs, () => this.#expire(waiter));
      signal?.addEventListener('abort', abandon);
      waiter.unwatch = () => {
        deadline.cancel();
        signal?.removeEventListener('abort', abandon);
      };
      this.#queue.add(waiter);
      if (this.#queue.first === waiter) this.#grantTokens();
    });
  }

  /** Grants tokens to the waiters in order until the bucket runs out. */
  readonly #grantTokens = (): void => {
    this.#timer?.cancel();
    this.#timer = undefined;
    const nowMs = this.#clock.monotonicMs();
    for (let waiter = this.#queue.first; waiter !== undefined; waiter = this.#queue.first) {
      if (nowMs > waiter.deadlineMs) {
        this.#removeWaiter(waiter);
        waiter.reject(this.#waitTooLongError(this.#waitMs(waiter, nowMs)));
        continue;
      }
      const taken = this.#bucket.tryTake(waiter.cost, nowMs);
      if (!taken.granted) {
        this.#timer = this.#clock.setTimer(taken.retryAfterMs, this.#grantTokens);
        return;
      }
      this.#queue.shift();
      waiter.unwatch();
      waiter.resolve();
    }
  };

  /** Handles a waiter's deadline. Serves the queue first, in case its tokens have just become available. */
  #expire(waiter: Waiter): void {
    this.#grantTokens();
    if (waiter.before !== null) this.#giveUp(waiter, this.#waitTooLongError(this.#waitMs(waiter, waiter.deadlineMs)));
  }

  /** Rejects a waiter, then serves the queue, because the next waiters may need fewer tokens. */
  #giveUp(waiter: Waiter, reason: unknown): void {
    this.#removeWaiter(waiter);
    waiter.reject(reason);
    this.#grantTokens();
  }

  #removeWaiter(waiter: Waiter): void {
    waiter.unwatch();
    this.#queue.delete(waiter);
  }

  /** Returns the shortest wait, in milliseconds, for `cost` tokens at the end of the class's queue. */
  #waitMs({ traffic, cost }: Pick<FairQueueEntry, 'traffic' | 'cost'>, nowMs: number): number {
    return this.#bucket.waitMs(this.#queue.costOf(traffic) + cost, nowMs);
  }

  #validateCost(cost: number): void {
    if (!(cost >= 0 && cost <= this.#bucket.burst))
      checkNumericOption('cost', cost, { min: 0, max: this.#bucket.burst });
  }

  #waitTooLongError(waitMs: number): FulcrumError {
    return this.#throttledError(
      `it would time out waiting for the rate limit of ${this.#bucket.ratePerSecond} a second`,
      waitMs,
    );
  }

  #queueFullError(waitMs: number): FulcrumError {
    return this.#throttledError(`${this.waiting} calls are already waiting, the limit set by maxWaiting`, waitMs);
  }

  #throttledError(reason: string, retryAfterMs: number): FulcrumError {
    const message = `the call was throttled: ${reason}. Try again in ${Math.ceil(retryAfterMs)} ms, or raise the limit`;
    return new FulcrumError({ code: 'THROTTLED', message, definite: true, retryable: true, retryAfterMs });
  }
}
