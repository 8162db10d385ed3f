/** Per-client rate limiting. */
import { RATE_LIMITED_CLIENTS_MAX } from '../../core/defaults.js';
import { pageCost, reservePage } from '../../core/limits/page-cost.js';
import type { ClientLimit } from '../../core/limits/token-bucket.js';
import {
  isRangeRequest,
  sizeOf,
  type ErrorReply,
  type GetRequest,
  type Reply,
  type Request,
  type ScanRequest,
  type ValueReply,
} from '../../core/requests/request.js';
import { TokenBucket } from '../../core/limits/token-bucket.js';
import type { Clock } from '../../ports/clock.js';
import type { Caller, Kv } from '../../ports/kv.js';
import * as refusals from '../../core/requests/refusals.js';

/** Minimum interval between sweeps for idle clients. */
const SWEEP_AFTER_MS = 1_000;

/**
 * Rate limiter with one token bucket per client. When the table is full, clients with a full bucket are evicted, since
 * a new bucket would be identical. If none can be evicted, new clients share one bucket and later get an empty one of
 * their own, so no client ever exceeds its limit.
 */
export class ClientAdmission {
  readonly #limit: ClientLimit;
  readonly #clientsMax: number;
  readonly #buckets = new Map<string, TokenBucket>();
  readonly #sharedBucket: TokenBucket;
  #sharedBucketUsedAtMs = -Infinity;
  #lastSweepAtMs = -Infinity;

  constructor(limit: ClientLimit, clientsMax = RATE_LIMITED_CLIENTS_MAX) {
    this.#limit = limit;
    this.#clientsMax = clientsMax;
    this.#sharedBucket = new TokenBucket(limit);
  }

  /** Number of clients that have their own token bucket for rate limiting. */
  get clients(): number {
    return this.#buckets.size;
  }

  /** Charges the client for a request. Returns an error reply if the client is over its limit. */
  refusal(client: string, request: Request, nowMs: number): ErrorReply | undefined {
    const cost = this.#costOf(request);
    const { burst } = this.#sharedBucket;
    if (cost > burst) return refusals.aboveClientLimit(cost, burst);
    const bucket = this.#bucketOf(client, nowMs);
    const taken = bucket.tryTake(cost, nowMs);
    if (!taken.granted) return refusals.throttled(this.#limit.ratePerSecond, taken.retryAfterMs);
    // Charge one token for each key after the first. The balance may go negative, so that a transaction with more keys
    // than the burst size can still run.
    if (request.kind === 'mutate' && request.operation.mutation.kind === 'transaction')
      bucket.charge(Math.max(0, request.operation.mutation.items.length - 1));
    return undefined;
  }

  /**
   * Reserves the tokens for the values of a page whose request was admitted. The bucket may go into debt, so that
   * cheaper requests cannot starve a scan. `settle` corrects the charge once the reply is known.
   */
  reserve(client: string, request: ScanRequest, nowMs: number): { limit: number; settle: (reply: Reply) => void } {
    const { perByte = 0 } = this.#limit;
    const bucket = this.#bucketOf(client, nowMs);
    const { items, tokens } = reservePage(request.limit, bucket, perByte);
    // Admission has taken the first token.
    bucket.charge(tokens - 1);
    const settle = (reply: Reply): void =>
      bucket.charge(pageCost(reply.kind === 'page' ? reply.keys : [], perByte) - tokens);
    return { limit: items, settle };
  }

  #costOf(request: Request): number {
    const { perByte = 0 } = this.#limit;
    return perByte === 0 || isRangeRequest(request) ? 1 : 1 + sizeOf(request) * perByte;
  }

  #bucketOf(client: string, nowMs: number): TokenBucket {
    const known = this.#buckets.get(client);
    if (known !== undefined) return known;
    if (!this.#hasCapacity(nowMs)) {
      this.#sharedBucketUsedAtMs = nowMs;
      return this.#sharedBucket;
    }
    const bucket = new TokenBucket(this.#limit);
    const isFresh = nowMs - this.#sharedBucketUsedAtMs > (bucket.burst / bucket.ratePerSecond) * 1_000;
    if (!isFresh) bucket.tryTake(bucket.burst, nowMs);
    this.#buckets.set(client, bucket);
    return bucket;
  }

  #hasCapacity(nowMs: number): boolean {
    if (this.#buckets.size < this.#clientsMax) return true;
    if (nowMs - this.#lastSweepAtMs < SWEEP_AFTER_MS) return false;
    this.#lastSweepAtMs = nowMs;
    for (const [client, bucket] of this.#buckets) {
      if (bucket.waitMs(bucket.burst, nowMs) === 0) this.#buckets.delete(client);
    }
    return this.#buckets.size < this.#clientsMax;
  }
}

export class RateLimitedKv implements Kv {
  /** Number of requests that the rate limiter has rejected. */
  throttled = 0;
  readonly #kv: Kv;
  readonly #clock: Clock;
  readonly #admission: ClientAdmission | undefined;

  /** Omit `limit` to disable rate limiting. */
  constructor(kv: Kv, clock: Clock, limit?: ClientLimit) {
    this.#kv = kv;
    this.#clock = clock;
    if (limit !== undefined) this.#admission = new ClientAdmission(limit);
  }

  execute(request: Request, done: (reply: Reply) => void, caller?: Caller): void {
    const admission = this.#admission;
    if (admission === undefined) return this.#kv.execute(request, done, caller);
    const client = caller?.client ?? '';
    const nowMs = this.#clock.monotonicMs();
    const refused = admission.refusal(client, request, nowMs);
    if (refused !== undefined) {
      this.throttled += 1;
      return done(refused);
    }
    if (request.kind !== 'scan' || request.returns !== 'values') return this.#kv.execute(request, done, caller);
    const { limit, settle } = admission.reserve(client, request, nowMs);
    const answered = (reply: Reply): void => {
      settle(reply);
      done(reply);
    };
    this.#kv.execute({ ...request, limit }, answered, caller);
  }

  tryLocalRead(request: GetRequest, caller?: Caller): ValueReply | undefined {
    return this.#admission === undefined ? this.#kv.tryLocalRead?.(request, caller) : undefined;
  }
}
