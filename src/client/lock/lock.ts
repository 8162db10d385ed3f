/** The options, dependencies and errors of a `lock` call. */
import { CLOCK_BOUND_MS } from '../../core/defaults.js';
import { FulcrumError } from '../../core/errors.js';
import { checkOptions, type OptionNames } from '../../core/options/option-names.js';
import { escapeToOneLine } from '../../core/util/control-characters.js';
import type { Clock } from '../../ports/clock.js';
import type { Random } from '../../ports/random.js';
import { checkKey, refuse, signalOf } from '../calls/settings.js';
import type { ClusterClock } from '../cluster-clock.js';
import type { LockCalls } from './lock-calls.js';
import type { Watcher } from '../watch/watcher.js';
import type { WatchOptions } from '../watch/watch-options.js';

export interface LockOptions {
  /** How long the lease lasts without a renewal, in milliseconds; 10000 by default. */
  readonly ttlMs?: number | undefined;
  /** How long to wait for the lock, in milliseconds; 0 tries once. Unlimited by default. */
  readonly waitMs?: number | undefined;
  /**
   * After this many milliseconds the lease's signal is aborted and its renewals stop, so the lock is free at most
   * `ttlMs` later. Unlimited by default.
   */
  readonly maxHoldMs?: number | undefined;
  /** The holder's name, of up to 200 characters, which the TIMEOUT error of a waiter shows. */
  readonly owner?: string | undefined;
  /** Cancels the wait. It has no effect once the lock is acquired. */
  readonly signal?: AbortSignal | undefined;
}

export interface LockContext {
  readonly calls: LockCalls & { watch(options: WatchOptions): Watcher };
  /** The calls that renew and release a held lock. */
  readonly leaseCalls: LockCalls;
  readonly clock: Clock;
  readonly clusterClock: ClusterClock;
  readonly random: Random;
}

export interface LockRequest {
  readonly key: string;
  readonly ttlMs: number;
  /** When to stop waiting for the lock, on the monotonic clock. Infinity if the caller set no `waitMs`. */
  readonly deadlineMs: number;
  readonly maxHoldMs: number | undefined;
  readonly owner: string | undefined;
  readonly signal: AbortSignal | undefined;
}

/** The largest difference between two node clocks that are each within the allowed skew. */
export const SKEW_MARGIN_MS = 2 * CLOCK_BOUND_MS;
/** While a claim of an absent key takes this long, another holder's lock may have been released and deleted. */
export const SLOW_CLAIM_MS = 500;
/** The timeout for best-effort removal of an abandoned lock or wait queue entry. Both expire anyway. */
export const CLEANUP_TIMEOUT_MS = 2_000;
export const OWNER_LENGTH_MAX = 200;

const LOCK_OPTION_NAMES: OptionNames<LockOptions> = {
  ttlMs: true,
  waitMs: true,
  maxHoldMs: true,
  owner: true,
  signal: true,
};
const DEFAULT_TTL_MS = 10_000;
/** The shortest allowed lock TTL. It leaves time for three lease renewals, each of which may be retried. */
const TTL_MIN_MS = 1_000;
const TTL_MAX_MS = 24 * 3_600_000;

/** Validates the arguments of `lock`. Throws INVALID_ARGUMENT. */
export function lockRequest(key: string, options: LockOptions, nowMs: number): LockRequest {
  checkOptions('lock', options, LOCK_OPTION_NAMES);
  checkKey(key);
  const ttlMs = checkMs('ttlMs', options.ttlMs ?? DEFAULT_TTL_MS, TTL_MIN_MS, TTL_MAX_MS);
  const waitMs = options.waitMs === undefined ? Infinity : checkMs('waitMs', options.waitMs, 0, TTL_MAX_MS);
  const { maxHoldMs, owner } = options;
  if (maxHoldMs !== undefined) checkMs('maxHoldMs', maxHoldMs, 1, TTL_MAX_MS);
  if (owner !== undefined && (typeof owner !== 'string' || owner.length > OWNER_LENGTH_MAX))
    refuse(`owner must be a string of at most ${OWNER_LENGTH_MAX} characters`);
  // A holder must recognize its stored record, and a lone surrogate would not be stored unchanged.
  return { key, ttlMs, deadlineMs: nowMs + waitMs, maxHoldMs, owner: owner?.toWellFormed(), signal: signalOf(options) };
}

function checkMs(name: string, value: unknown, min: number, max: number): number {
  if (typeof value === 'number' && value >= min && value <= max) return value;
  return refuse(`${name} must be a number of milliseconds from ${min} to ${max}, not ${String(value)}`);
}

export function lockNotAcquiredError(
  code: 'ABORTED' | 'TIMEOUT' | 'UNAVAILABLE',
  key: string,
  reason: string,
  cause?: unknown,
  owner?: string,
): FulcrumError {
  const message = `the lock ${JSON.stringify(key)} was not acquired: ${reason}`;
  return new FulcrumError({ code, message, definite: true, retryable: code === 'TIMEOUT', owner }, { cause });
}

/**
 * Returns the error for a lock wait that timed out. `failure` is the last request's error, or undefined if the lock was
 * just busy.
 */
export function lockTimeoutError(key: string, failure: FulcrumError | undefined, owner?: string): FulcrumError {
  if (failure === undefined && owner !== undefined) {
    const reason = `it is still held by ${escapeToOneLine(JSON.stringify(owner))}`;
    return lockNotAcquiredError('TIMEOUT', key, reason, undefined, owner);
  }
  const reason =
    failure === undefined
      ? 'it is still held by another caller, or an earlier waiter is next'
      : `the last request failed with ${failure.code}, so the lock may be free. Check the cluster and try again`;
  return lockNotAcquiredError('TIMEOUT', key, reason, failure);
}

/** Returns whether a compare-and-set lost to another writer. */
export function isConflict(error: unknown): boolean {
  return error instanceof FulcrumError && error.code === 'CONDITION_FAILED';
}
