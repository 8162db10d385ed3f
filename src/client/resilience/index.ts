/**
 * The SDK's resilience patterns, each usable on its own: `import { CircuitBreaker } from 'fulcrum-kv/resilience'`.
 *
 * The caller supplies time and randomness. Times are monotonic milliseconds (`performance.now()`, never `Date.now()`).
 * A random source is `{ unit: Math.random }`, or a seeded one in tests. Invalid options throw a FulcrumError with the
 * code INVALID_ARGUMENT.
 *
 * - `CircuitBreaker` stops calls to a failing node.
 *
 *       const permit = breaker.tryAcquire(nowMs);
 *       if (permit.granted) permit.succeed(laterMs);
 *
 * - `TokenBucket` limits a rate and allows bursts. `Throttle` adds a FIFO queue of waiting callers.
 *
 *       const taken = bucket.tryTake(1, nowMs);
 *       await throttle.take({ cost: 3, timeoutMs: 200 });
 *
 * - `RetryBudget` limits the load from retries and hedges. `pauseBefore` computes a backoff with full jitter.
 *
 *       if (error.retryable && budget.tryRetry(inFlight)) await sleep(pauseBefore(2, error, Math.random()));
 *
 * - `HedgeDelay` computes when to send a hedged request, from the p99 of a `LatencyDigest`.
 *
 *       const delayMs = hedge.delayMs(0, nowMs);
 *
 * - `PowerOfTwo` and `RoundRobin` pick a node. `LoadScore` estimates a node's load.
 *
 *       const node = new PowerOfTwo({ unit: Math.random }).pick(nodes, nowMs);
 */
export { CircuitBreaker } from './circuit-breaker.js';
export type { BreakerChange, BreakerState, CircuitBreakerOptions, Lease } from './circuit-breaker.js';
export { TokenBucket } from '../../core/limits/token-bucket.js';
export type { TokenBucketOptions } from '../../core/limits/token-bucket.js';
export type { Grant, Refusal } from '../../core/limits/token-bucket.js';
export { Throttle } from './throttle.js';
export type { TakeOptions, ThrottleClock, ThrottleOptions } from './throttle.js';
export { RetryBudget } from './retry-budget.js';
export type { RetryBudgetOptions, RetryCause } from './retry-budget.js';
/** Retry backoff: the error's `retryAfterMs` plus a random delay whose bound doubles from 50 ms to 1 s. */
export { pauseBefore } from '../failures.js';
export { HedgeDelay } from './hedge-delay.js';
export type { HedgeDelayOptions } from './hedge-delay.js';
export { LatencyDigest } from './latency-digest.js';
export type { LatencyDigestOptions } from './latency-digest.js';
export { PowerOfTwo, RoundRobin } from './picker.js';
export type { Picker, Scored } from './picker.js';
export { LoadScore } from './load-score.js';
export type { LoadScoreOptions } from './load-score.js';
