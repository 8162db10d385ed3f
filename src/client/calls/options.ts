/** The options of the client and of its calls. */
import type { OptionNames } from '../../core/options/option-names.js';
import type { Level } from '../../core/level.js';
import type { Balance } from '../nodes/balancer.js';
import type { CircuitBreakerOptions } from '../resilience/circuit-breaker.js';
import { HEDGE_DELAY_OPTIONS, type HedgeDelayOptions } from '../resilience/hedge-delay.js';
import type { RetryBudgetOptions } from '../resilience/retry-budget.js';
import { THROTTLE_OPTIONS } from '../resilience/throttle.js';
import type { CallHook } from '../telemetry.js';

export interface ClientOptions {
  /**
   * The default consistency level of calls. Default: QUORUM if the cluster's policy favors consistency (EC), ONE if it
   * favors latency (EL).
   */
  readonly level?: Level | undefined;
  /**
   * The default `allowStale` of gets, scans, pages and counts. Updates, transactions, locks, watches, `deletePrefix`
   * and the near cache never use it. Default: false.
   */
  readonly allowStale?: boolean | undefined;
  /**
   * The total timeout of a call including retries, in milliseconds. Default: 5000, which for a batch restarts whenever
   * it makes progress. Maximum: 30000.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * How long to wait for a node that shows no sign of work before trying another, in milliseconds. Default: 1000. A
   * node that receives more than 100 calls in one frame gets this time per 100 calls, if it responds to heartbeats.
   */
  readonly attemptTimeoutMs?: number | undefined;
  /**
   * The longest that a call waits to be batched with others, in whole milliseconds. Default: 20; 0 disables waiting. A
   * call waits only if it was made directly after a reply and at least 16 calls at its level are in flight. It waits
   * until most of those are answered, and no longer than the latency of the last reply.
   */
  readonly lingerMs?: number | undefined;
  /** The maximum number of calls in flight. The client sends fewer while nodes are busy. Default: 10000. */
  readonly maxInFlight?: number | undefined;
  /** The maximum total size of the keys and values in flight, in bytes. Default: 128 MiB. */
  readonly maxInFlightBytes?: number | undefined;
  /** The maximum number of queued calls beyond `maxInFlight`. Further calls fail with OVERLOADED. Default: 100000. */
  readonly maxWaiting?: number | undefined;
  /** Whether to connect to the other nodes that the cluster advertises. Default: true. Set false behind a proxy. */
  readonly discover?: boolean | undefined;
  /**
   * The secret that signs cursors and session tokens, 1 to 1024 characters. Set it if you pass them to untrusted
   * parties such as browsers. Clients that exchange cursors need the same secret. Default: the cluster's name, which
   * detects corruption but not forgery.
   */
  readonly cursorSecret?: string | undefined;
  /**
   * A client-side rate limit. Default: none. A call costs one token plus `perByte` tokens per byte of key and value. It
   * waits for its tokens, or fails with THROTTLED if they would not be available before its deadline. Each item of a
   * scan costs as much as a `get`.
   */
  readonly throttle?: ThrottleOption | undefined;
  /**
   * Whether reads and writes wait for `throttle` and the nodes' rate limits beyond `timeoutMs`, which then restarts
   * when the call is sent. Suits bulk jobs. Default: false; only batches, scans and watches with the default timeout do
   * so.
   */
  readonly waitForRateLimit?: boolean | undefined;
  /**
   * Hedged requests: a call that is slower than the recent p99 (clamped to 10–500 ms) is also sent to a second node,
   * and the first reply wins. Default: reads only. `{ writes: true }` also hedges writes, which are still applied at
   * most once but may contend with each other. Hedges count against the retry budget.
   */
  readonly hedge?: false | HedgeOption | undefined;
  /** Limits the extra load from retries and hedges. On by default; false leaves only the per-call attempt limit. */
  readonly retryBudget?: false | RetryBudgetOptions | undefined;
  /** Configures the per-node circuit breakers. On by default; false disables them. */
  readonly breaker?: false | Omit<CircuitBreakerOptions, 'onChange'> | undefined;
  /** How reads at ONE are spread over a key's replicas. Default: `primary`. Writes go to the primary. */
  readonly balance?: Balance | undefined;
  /** The names of nearby nodes. Reads prefer these nodes for the keys that they store. Default: none. */
  readonly preferNodes?: readonly string[] | undefined;
  /**
   * The zone in which this client runs. Reads go to the key's replica in that zone while it is healthy, so a read at
   * ONE stays inside the zone. It has no effect while the cluster has no node in that zone. Default: none.
   */
  readonly zone?: string | undefined;
  /** Enables the in-process cache `client.nearCache`. Default: disabled. */
  readonly nearCache?: NearCacheOptions | undefined;
  /**
   * A hook around every call, for tracers and meters such as OpenTelemetry's: see {@link CallHook}. None by default.
   */
  readonly onCall?: CallHook | undefined;
  /** Whether to record call counts and latencies for `client.metrics()`. Default: true. */
  readonly metrics?: boolean | undefined;
  /**
   * The client's name, 1 to 64 characters. Default: `client`. It is part of operation IDs, and nodes use it for rate
   * limits: clients with the same name share a limit, and unnamed clients share one per address.
   */
  readonly name?: string | undefined;
}

export interface NearCacheOptions {
  /** The maximum number of cached entries. Default: 10000. */
  readonly maxEntries?: number | undefined;
  /** The maximum size of the cache in bytes, including per-entry overhead. Default: 32 MiB. */
  readonly maxBytes?: number | undefined;
  /** How long a value is served without revalidation, in milliseconds. Default: 1000; 0 revalidates every read. */
  readonly maxAgeMs?: number | undefined;
  /**
   * How long after `maxAgeMs` a value is still served while it is refreshed in the background (RFC 5861), in
   * milliseconds. Default: 0. Does not apply to calls that pass their own `maxAgeMs`.
   */
  readonly staleWhileRevalidateMs?: number | undefined;
  /** The maximum age of a value served while the cluster is unavailable, in milliseconds. Default: 0 (disabled). */
  readonly fallbackMs?: number | undefined;
  /**
   * Whether to evict a value when a node reports that it changed, usually within milliseconds. Default: false.
   * `maxAgeMs` then bounds staleness only while nodes are unreachable, so it can be long. Every node reports every
   * changed key to this client, so this option suits read-heavy clusters.
   */
  readonly watch?: boolean | undefined;
}

export interface ThrottleOption {
  /** The tokens added per second. Must be above 0. */
  readonly ratePerSecond: number;
  /** The capacity of the token bucket, which must cover the most expensive call. Default: one second of tokens. */
  readonly burst?: number | undefined;
  /** The tokens charged per byte of key and value, in addition to one token per call. Default: 0. */
  readonly perByte?: number | undefined;
  /** The maximum number of calls that wait for tokens. Further calls fail with THROTTLED. Default: 10000. */
  readonly maxWaiting?: number | undefined;
}

export interface HedgeOption extends HedgeDelayOptions {
  /** Whether to hedge reads. Default: true. */
  readonly reads?: boolean | undefined;
  /** Whether to hedge writes. Default: false. */
  readonly writes?: boolean | undefined;
}

export interface CallOptions {
  /** The consistency level: how many replicas must respond. Default: the client's `level`. */
  readonly level?: Level | undefined;
  /** The total timeout including retries, in milliseconds. Default: the client's `timeoutMs`. Maximum: 30000. */
  readonly timeoutMs?: number | undefined;
  /**
   * Cancels this call, which rejects with ABORTED and the signal's reason as `cause`. A write that was already sent may
   * still be applied; `error.definite` is true only if it was not sent or every attempt was refused.
   */
  readonly signal?: AbortSignal | undefined;
}

export interface StaleReadOptions extends CallOptions {
  /**
   * Returns possibly stale data, with the guarantee `eventual`, instead of failing when no majority is reachable. A get
   * at ONE then always reads one node, even one that is still catching up. Default: the client's `allowStale`.
   */
  readonly allowStale?: boolean | undefined;
}

export interface GetOptions extends StaleReadOptions {
  /**
   * The version of a value that the caller already has. If the read finds this version, the result has `unchanged:
   * true` and no value.
   */
  readonly knownVersion?: string | undefined;
}

/** Read options in which the type of `knownVersion` selects the type of the result. */
export interface ReadOptions<Known extends string> extends GetOptions {
  readonly knownVersion?: Known | undefined;
}

export interface MutateOptions extends CallOptions {
  /**
   * An idempotency key of 1 to 255 characters. For 24 hours, the write is applied at most once, and repeating it from
   * any process returns the first outcome. Reusing the `opId` with another key or value fails with OP_MISMATCH. The
   * write needs a majority under every policy, so level ONE is refused.
   */
  readonly opId?: string | undefined;
}

export interface PutOptions extends MutateOptions {
  /** The value's time to live, in milliseconds. Default: no expiry, even if the previous value had one. */
  readonly ttlMs?: number | undefined;
}

export interface BatchOptions<AllSettled extends boolean = boolean> extends CallOptions {
  /** Resolves with all entries even if some have failed, like `Promise.allSettled`. Default: false. */
  readonly allSettled?: AllSettled | undefined;
}

/** An `opId` identifies a single write, so `putMany` takes it on each entry instead. */
export interface PutManyOptions<AllSettled extends boolean = boolean>
  extends Omit<PutOptions, 'opId'>, BatchOptions<AllSettled> {}
export type CreateOptions = PutOptions;

export interface CompareAndSetOptions extends PutOptions {
  /** The version that the key must have, taken from an earlier result, or `absent` if it must have no value. */
  readonly expect: string;
  /** Keeps the expiry time of the replaced value. Cannot be combined with `ttlMs`. Default: false. */
  readonly keepExpiry?: boolean | undefined;
}

export interface DeleteOptions extends MutateOptions {
  /** Deletes only if the key has this version. Omit it to delete unconditionally; undefined is refused. */
  readonly expect?: string | undefined;
}

export interface IncrementOptions extends MutateOptions {
  /**
   * The time to live in milliseconds, if this call creates the counter. An existing counter keeps its expiry. With this
   * option, the result or refusal has `expiresAtMs`, which costs a read.
   */
  readonly ttlMs?: number | undefined;
  /** The lowest allowed result. Default: no bound. */
  readonly min?: number | undefined;
  /** The highest allowed result. Default: no bound. */
  readonly max?: number | undefined;
}

export interface SessionOptions {
  /** The `token` of a session to resume. */
  readonly token?: string | undefined;
  /** How many keys the session tracks. Calls for further keys fail with OVERLOADED. Default: 1000. Maximum: 10000. */
  readonly keysMax?: number | undefined;
}

export interface UpdateOptions extends CallOptions {
  /**
   * An idempotency key of 1 to 255 characters. For 24 hours, at most one update with this `opId` takes effect,
   * whichever process sends it. Later calls succeed with `receipt.replayed` set.
   */
  readonly opId?: string | undefined;
  /** How often the function may be called before the update gives up with CONDITION_FAILED; 25 by default. */
  readonly attempts?: number | undefined;
  /** The new value's time to live in milliseconds, or `Infinity` for no expiry. Default: keeps the current expiry. */
  readonly ttlMs?: number | undefined;
}

export const CALL_OPTION_NAMES: OptionNames<CallOptions> = { level: true, timeoutMs: true, signal: true };
export const STALE_READ_OPTION_NAMES: OptionNames<StaleReadOptions> = { ...CALL_OPTION_NAMES, allowStale: true };
export const GET_OPTION_NAMES: OptionNames<GetOptions> = { ...STALE_READ_OPTION_NAMES, knownVersion: true };
export const RESOLVE_OPTION_NAMES: OptionNames<Omit<CallOptions, 'level'>> = { timeoutMs: true, signal: true };
const MUTATE_OPTION_NAMES: OptionNames<MutateOptions> = { ...CALL_OPTION_NAMES, opId: true };
export const PUT_OPTION_NAMES: OptionNames<PutOptions> = { ...MUTATE_OPTION_NAMES, ttlMs: true };
export const BATCH_OPTION_NAMES: OptionNames<BatchOptions> = { ...CALL_OPTION_NAMES, allSettled: true };
export const GET_MANY_OPTION_NAMES: OptionNames<GetOptions & BatchOptions> = { ...GET_OPTION_NAMES, allSettled: true };
export const PUT_MANY_OPTION_NAMES: OptionNames<PutManyOptions> = { ...BATCH_OPTION_NAMES, ttlMs: true };
export const COMPARE_AND_SET_OPTION_NAMES: OptionNames<CompareAndSetOptions> = {
  ...PUT_OPTION_NAMES,
  expect: true,
  keepExpiry: true,
};
export const DELETE_OPTION_NAMES: OptionNames<DeleteOptions> = { ...MUTATE_OPTION_NAMES, expect: true };
export const UPDATE_OPTION_NAMES: OptionNames<UpdateOptions> = { ...MUTATE_OPTION_NAMES, attempts: true, ttlMs: true };
export const INCREMENT_OPTION_NAMES: OptionNames<IncrementOptions> = { ...PUT_OPTION_NAMES, min: true, max: true };
export const SESSION_OPTION_NAMES: OptionNames<SessionOptions> = { token: true, keysMax: true };

export const NEAR_CACHE_OPTION_NAMES: OptionNames<NearCacheOptions> = {
  maxEntries: true,
  maxBytes: true,
  maxAgeMs: true,
  staleWhileRevalidateMs: true,
  fallbackMs: true,
  watch: true,
};
export const HEDGE_OPTION_NAMES: OptionNames<HedgeOption> = { ...HEDGE_DELAY_OPTIONS, reads: true, writes: true };
export const THROTTLE_OPTION_NAMES: OptionNames<ThrottleOption> = { ...THROTTLE_OPTIONS, perByte: true };
export const CLIENT_OPTION_NAMES: OptionNames<ClientOptions> = {
  level: true,
  allowStale: true,
  timeoutMs: true,
  attemptTimeoutMs: true,
  lingerMs: true,
  maxInFlight: true,
  maxInFlightBytes: true,
  maxWaiting: true,
  discover: true,
  cursorSecret: true,
  throttle: true,
  waitForRateLimit: true,
  hedge: true,
  retryBudget: true,
  breaker: true,
  balance: true,
  preferNodes: true,
  zone: true,
  nearCache: true,
  onCall: true,
  metrics: true,
  name: true,
};
