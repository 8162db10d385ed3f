/** What a client and its calls can be told. */
import type { OptionNames } from '../../core/option-names.js';
import type { Level } from '../../core/level.js';
import type { Balance } from '../nodes/balancer.js';
import type { CircuitBreakerOptions } from '../resilience/circuit-breaker.js';
import { HEDGE_DELAY_OPTIONS, type HedgeDelayOptions } from '../resilience/hedge-delay.js';
import type { RetryBudgetOptions } from '../resilience/retry-budget.js';
import { THROTTLE_OPTIONS } from '../resilience/throttle.js';
import type { CallHook } from '../telemetry.js';

export interface ClientOptions {
  /** For calls that name none. Default: the one of the cluster's policy, QUORUM where E is C and ONE where it is L. */
  readonly level?: Level | undefined;
  /** How long a call may take in all, retries included, in milliseconds; 5000 by default, 30000 at most. */
  readonly timeoutMs?: number | undefined;
  /**
   * How long one node may take before another one is asked, in milliseconds; 1000 by default. One that is sent more than 100
   * calls at once has this time for each hundred, unless it falls silent.
   */
  readonly attemptTimeoutMs?: number | undefined;
  /**
   * How long a call may wait for others to share its frame, in whole milliseconds; 20 by default, 0: never. Only one waits
   * that is made upon an answer while 16 or more at its level are under way: until most of those are answered, and
   * no longer than the last answer took.
   */
  readonly lingerMs?: number | undefined;
  /** Calls under way at once, 10000 by default; further ones wait in order, within their own timeout. */
  readonly maxInFlight?: number | undefined;
  /** Keys and values under way at once, in bytes; 128 MiB by default. */
  readonly maxInFlightBytes?: number | undefined;
  /** Calls that may wait, 100000 by default; further ones fail with OVERLOADED. */
  readonly maxWaiting?: number | undefined;
  /** Whether to use nodes of the cluster that were not given; true by default. False where a proxy must be passed. */
  readonly discover?: boolean | undefined;
  /**
   * Seals the cursors of `page` and the tokens of sessions, 1 to 1024 characters: for callers that hand them to somebody
   * else, such as a browser.
   * The same for every client that is to take them. By default the cluster's name, which is no secret.
   */
  readonly cursorSecret?: string | undefined;
  /**
   * This client's own limit. A call takes a token, and `perByte` tokens for each byte of its key and value; where there
   * are none it waits its turn until its deadline, and fails with THROTTLED where that would be too late.
   */
  readonly throttle?: ThrottleOption | undefined;
  /**
   * Whether a call that has taken longer than 99 in 100 do (10 to 500 ms) asks a second node as well; the first answer
   * counts. Reads by default; `{ writes: true }`: writes too, which are the same operation wherever they are sent, but
   * may get in each other's way. Costs at most what the retry budget allows.
   */
  readonly hedge?: false | HedgeOption | undefined;
  /** What retries and hedges may add; false: as many as there are attempts for. */
  readonly retryBudget?: false | RetryBudgetOptions | undefined;
  /** When calls are kept away from a node that fails most of them; false: never. */
  readonly breaker?: false | Omit<CircuitBreakerOptions, 'onChange'> | undefined;
  /** How reads at ONE are spread over a key's home replicas; `primary` by default. Writes ask the primary. */
  readonly balance?: Balance | undefined;
  /** Names of nodes near this client: reads ask them first where they have the key. */
  readonly preferNodes?: readonly string[] | undefined;
  /** Keeps values in this process: `client.nearCache` reads through it. None where it is not given. */
  readonly nearCache?: NearCacheOptions | undefined;
  /** A hook around every call, for tracers and meters such as OpenTelemetry's: see {@link CallHook}. None by default. */
  readonly onCall?: CallHook | undefined;
  /** Whether calls are counted and their latencies kept for `client.metrics()`; true by default. */
  readonly metrics?: boolean | undefined;
  /**
   * This client's name, 1 to 64 characters; `client` by default. Part of the identity of its operations, and what nodes
   * that limit their clients know it by: all clients of one name share a limit; without one, all of one address do.
   */
  readonly name?: string | undefined;
}

export interface NearCacheOptions {
  /** Values that are kept, 10000 by default. */
  readonly maxEntries?: number | undefined;
  /** Keys and values that are kept, with what keeping them takes, in bytes; 32 MiB by default. */
  readonly maxBytes?: number | undefined;
  /** How old a value may be without asking, in milliseconds; 1000 by default. 0: every read is revalidated. */
  readonly maxAgeMs?: number | undefined;
  /**
   * How much older a value may be that is given at once and asked for again behind the answer, in milliseconds; 0 by
   * default. Not where a call names its own `maxAgeMs`. It is stale-while-revalidate of RFC 5861.
   */
  readonly staleWhileRevalidateMs?: number | undefined;
  /** How old a value may be where the cluster cannot answer, in milliseconds; 0 by default: never. */
  readonly fallbackMs?: number | undefined;
  /**
   * Whether to drop a value as soon as a node says that somebody has changed it, mostly within milliseconds; false by
   * default. `maxAgeMs` then bounds only how old a value may be while nodes cannot be heard, and may be long. Every node
   * tells this client of every key that changes, so that it suits clusters that are read much and written little.
   */
  readonly watch?: boolean | undefined;
}

export interface ThrottleOption {
  /** Tokens that come back in a second, above 0. */
  readonly ratePerSecond: number;
  /** The most that can be taken at once; a second's worth by default. No less than the largest call costs. */
  readonly burst?: number | undefined;
  /** Tokens for each byte of a call's key and value, beside the one for the call; 0 by default. */
  readonly perByte?: number | undefined;
  /** Calls that may wait, 10000 by default; further ones fail with THROTTLED at once. */
  readonly maxWaiting?: number | undefined;
}

export interface HedgeOption extends HedgeDelayOptions {
  /** True by default. */
  readonly reads?: boolean | undefined;
  /** False by default. */
  readonly writes?: boolean | undefined;
}

export interface CallOptions {
  /** How many home replicas must have answered. */
  readonly level?: Level | undefined;
  /** How long this call may take in all, in milliseconds; 30000 at most. */
  readonly timeoutMs?: number | undefined;
  /**
   * Gives this call up, and no other: it rejects with ABORTED, whose `cause` is the signal's reason. `definite` is true
   * where the write certainly did not happen, because it was not sent or every attempt was refused; a write that was
   * sent may have been applied.
   */
  readonly signal?: AbortSignal | undefined;
}

export interface GetOptions extends CallOptions {
  /** Under PC: take what one node has where a majority cannot be reached. The receipt then says `eventual`. */
  readonly allowStale?: boolean | undefined;
  /**
   * The version of an earlier result whose value the caller still has. Where that is what is read now, at the level
   * asked, the result says `unchanged` and carries no value.
   */
  readonly knownVersion?: string | undefined;
}

export interface MutateOptions extends CallOptions {
  /**
   * The caller's own name for this operation, 1 to 255 characters. For 24 hours, whoever sends a write under it, from
   * whatever process, has the same write carried out once and gets the outcome of the first; another key or another
   * value under the same name is OP_MISMATCH. Decided by a majority in every policy, so that level ONE is refused.
   */
  readonly opId?: string | undefined;
}

export interface PutOptions extends MutateOptions {
  /**
   * How long the value lives from now on, in milliseconds; for ever where it is not given, also where the value before
   * would have expired.
   */
  readonly ttlMs?: number | undefined;
}

/** One `opId` could not stand for several writes. */
export type PutManyOptions = Omit<PutOptions, 'opId'>;
export type CreateOptions = PutOptions;

export interface CompareAndSetOptions extends PutOptions {
  /** The version that must be there, from an earlier result; `absent`: the key must have no value. */
  readonly expect: string;
  /** The new value expires when the one that it takes the place of would have; instead of `ttlMs`. */
  readonly keepExpiry?: boolean | undefined;
}

export interface DeleteOptions extends MutateOptions {
  /** Only if this version is there; whatever is there where it is not given. */
  readonly expect?: string | undefined;
}

export interface SessionOptions {
  /** A session's `token`, to go on from what that session had seen. */
  readonly token?: string | undefined;
  /** Keys that it keeps in mind, 1000 by default and 10000 at most; at a further one its calls fail with OVERLOADED. */
  readonly keysMax?: number | undefined;
}

export interface UpdateOptions extends CallOptions {
  /**
   * An idempotency key of 1 to 255 characters. For 24 hours, at most one update with this `opId` takes effect, whichever
   * process sends it. Later calls succeed with `receipt.replayed` set.
   */
  readonly opId?: string | undefined;
  /** How often the function may be called before the update gives up with CONDITION_FAILED; 25 by default. */
  readonly attempts?: number | undefined;
  /**
   * How long the new value lives from now on, in milliseconds; `Infinity`: for ever. Where it is not given, an expiring
   * value goes on to expire when it would have.
   */
  readonly ttlMs?: number | undefined;
}

export const CALL: OptionNames<CallOptions> = { level: true, timeoutMs: true, signal: true };
export const GET: OptionNames<GetOptions> = { ...CALL, allowStale: true, knownVersion: true };
const MUTATE: OptionNames<MutateOptions> = { ...CALL, opId: true };
export const PUT: OptionNames<PutOptions> = { ...MUTATE, ttlMs: true };
export const PUT_MANY: OptionNames<PutManyOptions> = { ...CALL, ttlMs: true };
export const COMPARE_AND_SET: OptionNames<CompareAndSetOptions> = { ...PUT, expect: true, keepExpiry: true };
export const DELETE: OptionNames<DeleteOptions> = { ...MUTATE, expect: true };
export const UPDATE: OptionNames<UpdateOptions> = { ...MUTATE, attempts: true, ttlMs: true };
export const SESSION: OptionNames<SessionOptions> = { token: true, keysMax: true };

export const NEAR_CACHE: OptionNames<NearCacheOptions> = {
  maxEntries: true,
  maxBytes: true,
  maxAgeMs: true,
  staleWhileRevalidateMs: true,
  fallbackMs: true,
  watch: true,
};
export const HEDGE: OptionNames<HedgeOption> = { ...HEDGE_DELAY_OPTIONS, reads: true, writes: true };
export const THROTTLE: OptionNames<ThrottleOption> = { ...THROTTLE_OPTIONS, perByte: true };
export const CLIENT: OptionNames<ClientOptions> = {
  level: true,
  timeoutMs: true,
  attemptTimeoutMs: true,
  lingerMs: true,
  maxInFlight: true,
  maxInFlightBytes: true,
  maxWaiting: true,
  discover: true,
  cursorSecret: true,
  throttle: true,
  hedge: true,
  retryBudget: true,
  breaker: true,
  balance: true,
  preferNodes: true,
  nearCache: true,
  onCall: true,
  metrics: true,
  name: true,
};
