/** Validates client and call options and applies their defaults. */
import { NODE_NAME_LENGTH_MAX } from '../../core/register/ballot.js';
import {
  ATTEMPT_TIMEOUT_MS,
  CLIENT_NAME_DEFAULT,
  LINGER_MS,
  OPERATION_LIFETIME_MS,
  TOTAL_TIMEOUT_MS,
} from '../../core/defaults.js';
import { invalidArgument } from '../../core/errors.js';
import { isLevel, LEVELS, type Level } from '../../core/level.js';
import { keyProblem } from '../../core/limits/key-value-limits.js';
import { checkOptions } from '../../core/options/option-names.js';
import { BALANCE_STRATEGIES, type BalancerOptions } from '../nodes/balancer.js';
import type { SeedNode } from '../nodes/node-pool.js';
import type { EngineOptions } from './engine.js';
import type { ThrottleSettings } from './admission-queue.js';
import type { HedgeSettings } from './hedging.js';
import {
  HEDGE_OPTION_NAMES,
  NEAR_CACHE_OPTION_NAMES,
  THROTTLE_OPTION_NAMES,
  type CallOptions,
  type ClientOptions,
  type HedgeOption,
  type NearCacheOptions,
  type ThrottleOption,
} from './options.js';
import type { ObserverOptions } from './observers.js';

/** The default limit on calls in flight. Further calls are queued. */
const MAX_IN_FLIGHT = 10_000;
const MAX_IN_FLIGHT_BYTES = 128 * 1024 * 1024;
/** The default limit on queued calls. Further calls fail with OVERLOADED. */
const MAX_WAITING = 100_000;
const SECRET_LENGTH_MAX = 1_024;
const DEFAULT_CACHE_ENTRIES = 10_000;
const DEFAULT_CACHE_BYTES = 32 * 1_024 * 1_024;
const CACHE_BYTES_MIN = 1_024;
const DEFAULT_CACHE_MAX_AGE_MS = 1_000;

/** Settings of the near cache. */
export interface CacheSettings {
  readonly maxEntries: number;
  readonly maxBytes: number;
  readonly maxAgeMs: number;
  readonly staleWhileRevalidateMs: number;
  readonly fallbackMs: number;
  readonly watch: boolean;
}

export interface Settings extends EngineOptions {
  readonly name: string;
  readonly level: Level | undefined;
  readonly allowStale: boolean | undefined;
  readonly timeoutMs: number;
  /** True if the application did not set `timeoutMs` on the client. */
  readonly hasDefaultTimeout: boolean;
  readonly cursorSecret: string | undefined;
  readonly nearCache: CacheSettings | undefined;
}

/** Validates the client options and fills in the defaults. Throws INVALID_ARGUMENT. */
export function settingsOf(options: ClientOptions, given: readonly SeedNode[]): Settings {
  const { name = CLIENT_NAME_DEFAULT, discover = true, waitForRateLimit = false, allowStale } = options;
  if (given.length === 0) refuse('a client needs the address of at least one node');
  for (const { address } of given) checkAddress(address);
  if (typeof name !== 'string' || name.length === 0 || name.length > NODE_NAME_LENGTH_MAX) {
    refuse(`name must be a string of 1 to ${NODE_NAME_LENGTH_MAX} characters`);
  }
  if (typeof discover !== 'boolean') refuse('discover must be true or false');
  if (typeof waitForRateLimit !== 'boolean') refuse('waitForRateLimit must be true or false');
  if (!['boolean', 'undefined'].includes(typeof allowStale)) refuse('allowStale must be true or false');
  return {
    given,
    allowStale,
    waitForRateLimit,
    discover,
    name,
    nearCache: options.nearCache === undefined ? undefined : cacheSettingsOf(options.nearCache),
    cursorSecret: options.cursorSecret === undefined ? undefined : checkSecret(options.cursorSecret),
    level: options.level === undefined ? undefined : checkLevel(options.level),
    timeoutMs: checkTimeout('timeoutMs', options.timeoutMs ?? TOTAL_TIMEOUT_MS),
    hasDefaultTimeout: options.timeoutMs === undefined,
    ...parseResilienceOptions(options),
    ...observerOptionsOf(options),
    ...parseLimitOptions(options),
  };
}

function parseLimitOptions(
  options: ClientOptions,
): Pick<Settings, 'lingerMs' | 'maxInFlight' | 'maxInFlightBytes' | 'maxWaiting'> {
  return {
    lingerMs: checkCount('lingerMs', options.lingerMs ?? LINGER_MS, 0),
    maxInFlight: checkCount('maxInFlight', options.maxInFlight ?? MAX_IN_FLIGHT, 1),
    maxInFlightBytes: checkCount('maxInFlightBytes', options.maxInFlightBytes ?? MAX_IN_FLIGHT_BYTES, 1),
    maxWaiting: checkCount('maxWaiting', options.maxWaiting ?? MAX_WAITING, 0),
  };
}

function observerOptionsOf({ metrics = true, onCall }: ClientOptions): ObserverOptions {
  if (typeof metrics !== 'boolean') refuse('metrics must be true or false');
  if (onCall !== undefined && typeof onCall !== 'function') refuse('onCall must be a function');
  return { metrics, onCall };
}

/**
 * Applies the defaults for load balancing, circuit breakers, retries, hedging and throttling. Most numeric ranges are
 * validated later, by the classes that use them.
 */
function parseResilienceOptions(options: ClientOptions): ResilienceSettings {
  const attemptTimeoutMs = checkTimeout('attemptTimeoutMs', options.attemptTimeoutMs ?? ATTEMPT_TIMEOUT_MS);
  const { breaker = {}, retryBudget = {} } = options;
  return {
    attemptTimeoutMs,
    ...parseBalancerOptions(options),
    breaker: breaker === false ? DISABLED_BREAKER_OPTIONS : { probeLeaseMs: 2 * attemptTimeoutMs, ...breaker },
    retryBudget: retryBudget === false ? UNLIMITED_RETRY_BUDGET : retryBudget,
    hedge: parseHedgeOption(options.hedge),
    throttle: options.throttle === undefined ? undefined : parseThrottleOption(options.throttle),
  };
}

function parseBalancerOptions({ balance = 'primary', preferNodes = [], zone }: ClientOptions): BalancerOptions {
  if (!BALANCE_STRATEGIES.includes(balance))
    refuse(`balance must be one of ${BALANCE_STRATEGIES.join(', ')}, not ${balance as string}`);
  if (!isStringArray(preferNodes)) refuse('preferNodes must be an array of node names');
  if (zone !== undefined && (typeof zone !== 'string' || zone === '')) refuse('zone must be the name of a zone');
  return { balance, preferNodes, zone };
}

function parseHedgeOption(hedge: false | HedgeOption = {}): HedgeSettings {
  if (hedge === false) return { reads: false, writes: false };
  checkOptions('hedge', hedge, HEDGE_OPTION_NAMES);
  return { ...hedge, reads: hedge.reads ?? true, writes: hedge.writes ?? false };
}

function parseThrottleOption(throttle: ThrottleOption): ThrottleSettings {
  checkOptions('throttle', throttle, THROTTLE_OPTION_NAMES);
  const { perByte = 0 } = throttle;
  if (perByte >= 0 && perByte < Infinity) return { ...throttle, perByte };
  return refuse(`perByte must be a number of at least 0, not ${perByte}`);
}

type ResilienceSettings = Pick<
  Settings,
  'attemptTimeoutMs' | 'balance' | 'preferNodes' | 'zone' | 'breaker' | 'retryBudget' | 'hedge' | 'throttle'
>;

const DISABLED_BREAKER_OPTIONS = { callsMin: Number.MAX_SAFE_INTEGER };
const UNLIMITED_RETRY_BUDGET = { cost: 0, timeoutCost: 0, least: Number.MAX_SAFE_INTEGER };

function isStringArray(names: unknown): boolean {
  return Array.isArray(names) && names.every((name) => typeof name === 'string');
}

export function checkLevel(level: unknown): Level {
  return isLevel(level) ? level : refuse(`level must be one of ${LEVELS.join(', ')}, not ${String(level)}`);
}

/** Validates a timeout, which must not exceed the lifetime of an operation (docs/protocol.md rule 14). */
export function checkTimeout(name: string, timeoutMs: unknown): number {
  if (typeof timeoutMs === 'number' && timeoutMs > 0 && timeoutMs <= OPERATION_LIFETIME_MS) return timeoutMs;
  return refuse(`${name} must be above 0 and at most ${OPERATION_LIFETIME_MS} milliseconds, not ${String(timeoutMs)}`);
}

export function refuse(message: string, cause?: unknown): never {
  throw invalidArgument(message, cause);
}

function checkSecret(secret: unknown): string {
  if (typeof secret === 'string' && secret.length > 0 && secret.length <= SECRET_LENGTH_MAX) return secret;
  return refuse(`cursorSecret must be a string of 1 to ${SECRET_LENGTH_MAX} characters`);
}

function checkCount(name: string, count: unknown, min: number): number {
  if (typeof count === 'number' && Number.isSafeInteger(count) && count >= min) return count;
  return refuse(`${name} must be a whole number of at least ${min}, not ${String(count)}`);
}

function checkAddress(address: unknown): void {
  const port = typeof address === 'string' ? Number(/^\S+:(\d{1,5})$/.exec(address)?.[1]) : NaN;
  if (!(port > 0 && port < 65_536))
    refuse(`an address must be host:port, such as 127.0.0.1:7401, not ${String(address)}`);
}

function cacheSettingsOf(options: NearCacheOptions): CacheSettings {
  checkOptions('nearCache', options, NEAR_CACHE_OPTION_NAMES);
  const {
    maxEntries = DEFAULT_CACHE_ENTRIES,
    maxBytes = DEFAULT_CACHE_BYTES,
    maxAgeMs = DEFAULT_CACHE_MAX_AGE_MS,
    fallbackMs = 0,
  } = options;
  const { staleWhileRevalidateMs = 0, watch = false } = options;
  if (typeof watch !== 'boolean') refuse('watch must be true or false');
  if (!Number.isSafeInteger(maxEntries) || maxEntries < 2) refuse('maxEntries must be a whole number of at least 2');
  if (!Number.isSafeInteger(maxBytes) || maxBytes < CACHE_BYTES_MIN) {
    refuse(`maxBytes must be a whole number of at least ${CACHE_BYTES_MIN}`);
  }
  return {
    maxEntries,
    maxBytes,
    maxAgeMs: checkAge(maxAgeMs),
    staleWhileRevalidateMs: checkAge(staleWhileRevalidateMs),
    fallbackMs: checkAge(fallbackMs),
    watch,
  };
}

export function checkAge(ageMs: unknown): number {
  if (typeof ageMs === 'number' && ageMs >= 0) return ageMs;
  return refuse(`a near cache age must be 0 or more milliseconds, not ${String(ageMs)}`);
}

export function signalOf({ signal }: CallOptions): AbortSignal | undefined {
  if (signal === undefined || typeof (signal as Partial<AbortSignal> | null)?.addEventListener === 'function')
    return signal;
  return refuse('signal must be an AbortSignal');
}

export function checkKey(key: unknown): void {
  const problem = keyProblem(key);
  if (problem !== undefined) refuse(problem);
}
