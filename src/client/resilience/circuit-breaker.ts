/** A circuit breaker: stops calls to a failing node and detects its recovery with a few probe calls. */
import {
  BREAKER_BUCKETS,
  BREAKER_CALLS_MIN,
  BREAKER_FAILING_SHARE,
  BREAKER_EARLY_PROBE_MS,
  BREAKER_OPEN_MAX_MS,
  BREAKER_OPEN_MIN_MS,
  BREAKER_PROBE_LEASE_MS,
  BREAKER_PROBES,
  BREAKER_WINDOW_MS,
} from '../../core/defaults.js';
import { resolveNumericOptions } from '../../core/options/numeric-options.js';
import { refusalWithRetryAfter, type Refusal } from '../../core/limits/token-bucket.js';
import { SlidingCounts } from './sliding-counts.js';

/** The defaults follow Hystrix, except for `probes`, `probeLeaseMs` and the doubling of the open time. */
export interface CircuitBreakerOptions {
  /** The length of the sliding window of outcomes, in milliseconds. Default: 10000. */
  readonly windowMs?: number | undefined;
  /** The number of time buckets in the sliding window of call outcomes. They expire one at a time. Default: 10. */
  readonly buckets?: number | undefined;
  /** The minimum number of calls in the window before the breaker can open. Default: 20. */
  readonly callsMin?: number | undefined;
  /** The failure rate at which the breaker opens, from 0 to 1. Default: 0.5. */
  readonly failingShare?: number | undefined;
  /** How long the breaker first stays open, in milliseconds. Doubles after each failed probe. Default: 5000. */
  readonly openMinMs?: number | undefined;
  /** The longest time that the breaker stays open, in milliseconds. Default: 30000. */
  readonly openMaxMs?: number | undefined;
  /** The number of probe calls allowed while half-open. All must succeed to close the breaker. Default: 3. */
  readonly probes?: number | undefined;
  /**
   * How long a half-open breaker waits for a probe call's outcome before it allows another probe, in milliseconds. Set
   * it above your call timeout. Default: 2000.
   */
  readonly probeLeaseMs?: number | undefined;
  /** Called after every state change. Must not throw. */
  readonly onChange?: ((change: BreakerChange) => void) | undefined;
}

type SettingName = Exclude<keyof CircuitBreakerOptions, 'onChange'>;

/** The state of a circuit breaker. Times are on the caller's monotonic clock. */
export type BreakerState =
  | { readonly kind: 'closed'; readonly calls: number; readonly failures: number }
  /** The first call after `untilMs` makes the breaker half-open. */
  | { readonly kind: 'open'; readonly untilMs: number; readonly openMs: number }
  /** `out` is the number of probes in flight. */
  | { readonly kind: 'halfOpen'; readonly out: number; readonly succeeded: number };

export interface BreakerChange {
  readonly from: BreakerState['kind'];
  readonly to: BreakerState;
  readonly atMs: number;
}

/**
 * A permit for one call. Report the outcome exactly once; a report after a state change or after `deadlineMs` is
 * ignored. While the breaker is closed, all calls share one object to avoid allocation.
 */
export interface Lease {
  readonly granted: true;
  /** When an unreported probe expires and frees its slot. Infinity if the call is not a probe. */
  readonly deadlineMs: number;
  /** Reports that the node responded. Application errors, such as a failed condition, count as success. */
  succeed(nowMs: number): void;
  /** Reports a node failure: a timeout, a broken connection, or a server error. */
  fail(nowMs: number): void;
  /** Returns the permit without an outcome, for a call that was aborted or never sent. */
  release(nowMs: number): void;
}

interface Closed {
  readonly kind: 'closed';
  readonly window: SlidingCounts;
  readonly lease: Lease;
}

interface Open {
  readonly kind: 'open';
  readonly openMs: number;
  readonly sinceMs: number;
  untilMs: number;
}

interface HalfOpen {
  readonly kind: 'halfOpen';
  /** The duration of the preceding open state. */
  readonly openMs: number;
  readonly out: Set<Lease>;
  succeeded: number;
}

/**
 * A circuit breaker with three states. Closed, it allows all calls. Open, it refuses all calls. Half-open, it allows a
 * few probes and refuses the rest without queueing them. If all probes succeed, it closes with an empty window; if one
 * fails, it opens for twice as long. Only a failed call can open it.
 *
 * @throws INVALID_ARGUMENT for invalid options.
 * @example
 * const breaker = new CircuitBreaker({ onChange: ({ to }) => console.warn(`the node's breaker is ${to.kind}`) });
 * const permit = breaker.tryAcquire(performance.now());
 * if (!permit.granted) throw new Error(`circuit open; try again in ${permit.retryAfterMs} ms`);
 * try {
 *   const response = await fetch(url);
 *   if (response.status < 500) permit.succeed(performance.now());
 *   else permit.fail(performance.now());
 * } catch (error) {
 *   permit.fail(performance.now());
 *   throw error;
 * }
 */
export class CircuitBreaker {
  readonly #settings: Readonly<Record<SettingName, number>>;
  readonly #onChange: ((change: BreakerChange) => void) | undefined;
  #state: Closed | Open | HalfOpen;

  constructor(options: CircuitBreakerOptions = {}) {
    const openMinMs = (options as CircuitBreakerOptions | null)?.openMinMs ?? BREAKER_OPEN_MIN_MS;
    const settings = {
      windowMs: { otherwise: BREAKER_WINDOW_MS, above: 0 },
      buckets: { otherwise: BREAKER_BUCKETS, min: 1, max: 1_000, integer: true },
      callsMin: { otherwise: BREAKER_CALLS_MIN, min: 1, integer: true },
      failingShare: { otherwise: BREAKER_FAILING_SHARE, above: 0, max: 1 },
      openMinMs: { otherwise: BREAKER_OPEN_MIN_MS, above: 0 },
      openMaxMs: { otherwise: Math.max(BREAKER_OPEN_MAX_MS, openMinMs), min: openMinMs },
      probes: { otherwise: BREAKER_PROBES, min: 1, integer: true },
      probeLeaseMs: { otherwise: BREAKER_PROBE_LEASE_MS, above: 0 },
    };
    this.#settings = resolveNumericOptions<SettingName>('CircuitBreaker', options, settings, { onChange: true });
    this.#onChange = options.onChange;
    this.#state = this.#createClosedState();
  }

  /** Returns a permit for one call, or a refusal. Allocates nothing while the breaker is closed. */
  tryAcquire(nowMs: number): Lease | Refusal {
    const period = this.#state;
    if (period.kind === 'closed') return period.lease;
    if (period.kind === 'halfOpen') return this.#tryAcquireProbe(period, nowMs);
    if (nowMs < period.untilMs) return refusalWithRetryAfter(period.untilMs - nowMs);
    const halfOpen: HalfOpen = { kind: 'halfOpen', openMs: period.openMs, out: new Set(), succeeded: 0 };
    this.#transitionTo(halfOpen, nowMs);
    return this.#tryAcquireProbe(halfOpen, nowMs);
  }

  /** Returns whether `tryAcquire` would grant a permit now. Has no side effects. */
  isAvailable(nowMs: number): boolean {
    const period = this.#state;
    if (period.kind === 'closed') return true;
    if (period.kind === 'open') return nowMs >= period.untilMs;
    return probesInFlight(period, nowMs) + period.succeeded < this.#settings.probes;
  }

  /**
   * Reports other evidence that the node is alive, such as a late reply or a new connection. An open breaker then
   * allows probes early, once it has been open for a second.
   */
  heard(nowMs: number): void {
    const period = this.#state;
    if (period.kind !== 'open') return;
    period.untilMs = Math.min(period.untilMs, Math.max(nowMs, period.sinceMs + BREAKER_EARLY_PROBE_MS));
  }

  stateAt(nowMs: number): BreakerState {
    return toPublicState(this.#state, nowMs);
  }

  #tryAcquireProbe(period: HalfOpen, nowMs: number): Lease | Refusal {
    for (const probe of period.out) if (nowMs >= probe.deadlineMs) period.out.delete(probe);
    if (period.out.size + period.succeeded >= this.#settings.probes) {
      const earliestDeadlineMs = Math.min(...Array.from(period.out, ({ deadlineMs }) => deadlineMs));
      return refusalWithRetryAfter(earliestDeadlineMs - nowMs);
    }
    const probe: Lease = {
      granted: true,
      deadlineMs: nowMs + this.#settings.probeLeaseMs,
      succeed: (atMs) => {
        if (this.#releaseProbe(period, probe, atMs)) this.#probeSucceeded(period, atMs);
      },
      fail: (atMs) => {
        if (this.#releaseProbe(period, probe, atMs))
          this.#open(Math.min(period.openMs * 2, this.#settings.openMaxMs), atMs);
      },
      release: (atMs) => void this.#releaseProbe(period, probe, atMs),
    };
    period.out.add(probe);
    return probe;
  }

  /** Frees a probe's slot. Returns false if the probe expired, was already reported, or belongs to an earlier state. */
  #releaseProbe(period: HalfOpen, probe: Lease, nowMs: number): boolean {
    return this.#state === period && period.out.delete(probe) && nowMs < probe.deadlineMs;
  }

  #probeSucceeded(period: HalfOpen, nowMs: number): void {
    period.succeeded += 1;
    if (period.succeeded === this.#settings.probes) this.#transitionTo(this.#createClosedState(), nowMs);
  }

  #createClosedState(): Closed {
    const window = new SlidingCounts(this.#settings.windowMs, this.#settings.buckets, 2);
    const lease: Lease = {
      granted: true,
      deadlineMs: Infinity,
      succeed: (nowMs) => window.add(SUCCEEDED, nowMs),
      fail: (nowMs) => {
        window.add(FAILED, nowMs);
        if (this.#state === period) this.#openIfFailing(window, nowMs);
      },
      release: () => undefined,
    };
    const period: Closed = { kind: 'closed', window, lease };
    return period;
  }

  #openIfFailing(window: SlidingCounts, nowMs: number): void {
    const { calls, failures } = outcomesIn(window, nowMs);
    if (calls < this.#settings.callsMin || failures < calls * this.#settings.failingShare) return;
    this.#open(this.#settings.openMinMs, nowMs);
  }

  #open(openMs: number, nowMs: number): void {
    this.#transitionTo({ kind: 'open', openMs, sinceMs: nowMs, untilMs: nowMs + openMs }, nowMs);
  }

  #transitionTo(period: Closed | Open | HalfOpen, atMs: number): void {
    const from = this.#state.kind;
    this.#state = period;
    this.#onChange?.({ from, to: toPublicState(period, atMs), atMs });
  }
}

/** The indexes of the two counters in the sliding window. */
const [SUCCEEDED, FAILED] = [0, 1];

function outcomesIn(window: SlidingCounts, nowMs: number): { readonly calls: number; readonly failures: number } {
  const counts = window.at(nowMs);
  return { calls: counts[SUCCEEDED]! + counts[FAILED]!, failures: counts[FAILED]! };
}

function toPublicState(period: Closed | Open | HalfOpen, nowMs: number): BreakerState {
  switch (period.kind) {
    case 'closed':
      return { kind: 'closed', ...outcomesIn(period.window, nowMs) };
    case 'open':
      return { kind: 'open', untilMs: period.untilMs, openMs: period.openMs };
    case 'halfOpen':
      return { kind: 'halfOpen', out: probesInFlight(period, nowMs), succeeded: period.succeeded };
  }
}

function probesInFlight({ out }: HalfOpen, nowMs: number): number {
  let count = 0;
  for (const { deadlineMs } of out) if (nowMs < deadlineMs) count += 1;
  return count;
}
