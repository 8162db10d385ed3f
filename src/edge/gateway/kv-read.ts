/** GET /kv/KEY: reads through the edge cache, honouring Cache-Control and conditional headers. */
import type { IncomingHttpHeaders } from 'node:http';
import type { Client } from '../../client/client.js';
import type { CachedResult, NearCache } from '../../client/cache/near-cache.js';
import { isFresh } from '../../client/cache/cached-values.js';
import type { GetResult } from '../../client/results.js';
import type { Level } from '../../core/level.js';
import type { Clock } from '../../ports/clock.js';
import type { CacheAnalytics } from './cache/cache-analytics.js';
import {
  ageAllowedMs,
  cacheControlWithin,
  directivesOf,
  type CacheDirectives,
  type Freshness,
} from './cache-directives.js';
import { cacheStatus, lookupOutcome, type ServedOutcome, type LookupOutcome } from './cache/cache-lookup.js';
import type { GatewayResponse, GatewayRequest } from './http-messages.js';
import { rejectUnknownParams, levelOf } from './kv-query.js';
import { conditionalRead, preconditionsOf, type Preconditions } from './preconditions.js';
import { problem } from './problem-details.js';
import { receiptHeaders, representationOf } from './body-codec.js';
import { entityTag, lastModifiedMs } from './validators.js';

interface ReadDeps {
  readonly client: Pick<Client, 'get'>;
  readonly cache: NearCache;
  readonly clock: Clock;
  readonly freshness: Freshness;
  readonly analytics: CacheAnalytics;
}

interface LookupResult {
  readonly result: GetResult;
  readonly outcome: ServedOutcome;
  readonly ageMs: number;
  /** Age of the cached entry before this read. */
  readonly heldAgeMs: number | undefined;
}

export async function readKey(deps: ReadDeps, key: string, exchange: GatewayRequest): Promise<GatewayResponse> {
  const { clock, cache, analytics, freshness } = deps;
  rejectUnknownParams(exchange.query, ['level']);
  const level = levelOf(exchange.query);
  const directives = directivesOf(exchange.headers['cache-control'], exchange.headers.pragma);
  const startedMs = clock.monotonicMs();
  const heldAgeMs = cache.held(key)?.ageMs;
  const record = (outcome: LookupOutcome, bytes: number): void => {
    const nowMs = clock.monotonicMs();
    analytics.record({ key, outcome, heldAgeMs, bytes, tookMs: nowMs - startedMs }, nowMs);
  };
  // A response that comes from a cache is only eventually consistent, so a read that specifies a level gets none.
  const isReusable = freshness.allowsReuse && level === undefined;
  const conditions = preconditionsOf(exchange, clock.physicalMicros() / 1_000);
  // A cache must not evaluate If-Match and If-Unmodified-Since (RFC 9111, 4.3.2).
  const needsCluster = !isReusable || (conditions?.match ?? conditions?.unmodifiedSinceMs) !== undefined;
  const asked = needsCluster ? 0 : ageAllowedMs(directives, freshness.freshMs);
  // An only-if-cached request must not contact the cluster. Always pass it a maximum age, because the cache then skips
  // its background refresh.
  const allowedMs = directives.onlyIfCached ? (asked ?? freshness.freshMs + freshness.refreshMs) : asked;
  if (directives.onlyIfCached && (heldAgeMs === undefined || !isFresh(heldAgeMs, allowedMs!))) {
    record('failed', 0);
    return problem(
      504,
      `The request specified only-if-cached, but no fresh enough value of ${JSON.stringify(key)} is cached.`,
    );
  }
  try {
    const looked = await lookUp(deps, key, { level, directives, allowedMs, heldAgeMs, exchange });
    const answer = buildReadResponse(deps, exchange, isReusable, conditions, looked);
    record(looked.outcome, Buffer.byteLength(answer.body));
    return answer;
  } catch (error) {
    record('failed', 0);
    throw error;
  }
}

interface LookupRequest {
  readonly level: Level | undefined;
  readonly directives: CacheDirectives;
  readonly allowedMs: number | undefined;
  readonly heldAgeMs: number | undefined;
  readonly exchange: GatewayRequest;
}

async function lookUp({ client, cache }: ReadDeps, key: string, asked: LookupRequest): Promise<LookupResult> {
  const { level, directives, allowedMs, heldAgeMs, exchange } = asked;
  if (directives.noStore && !directives.onlyIfCached) {
    const result = await client.get(key, { level, signal: exchange.signal });
    return { result, outcome: 'bypass', ageMs: 0, heldAgeMs };
  }
  const result: CachedResult = await cache.get(key, { level, maxAgeMs: allowedMs, signal: exchange.signal });
  return { result, outcome: lookupOutcome(result.source, heldAgeMs !== undefined), ageMs: result.ageMs, heldAgeMs };
}

function buildReadResponse(
  deps: ReadDeps,
  exchange: GatewayRequest,
  isReusable: boolean,
  conditions: Preconditions | undefined,
  looked: LookupResult,
): GatewayResponse {
  const { result, outcome, ageMs, heldAgeMs } = looked;
  const { found, version, receipt } = result;
  const nowMs = deps.clock.physicalMicros() / 1_000;
  const tag = entityTag(version);
  const modifiedMs = lastModifiedMs(version, nowMs);
  const ttlMs = deps.cache.remainingTtlMs(result);
  const headers: Record<string, string> = {
    'cache-control': cacheControlOf(exchange.headers, isReusable, cacheControlWithin(deps.freshness, ttlMs)),
    'cache-status': cacheStatus(outcome, deps.freshness.freshMs, { ageMs, heldAgeMs, ttlMs }),
    age: String(Math.floor(ageMs / 1_000)),
    ...receiptHeaders(receipt),
  };
  if (!found) {
    const absent = problem(404, `${JSON.stringify(result.key)} has no value.`, { code: 'NOT_FOUND', definite: true });
    return { ...absent, headers: { ...absent.headers, ...headers } };
  }
  if (tag !== undefined) headers['etag'] = tag;
  if (modifiedMs !== undefined) headers['last-modified'] = new Date(modifiedMs).toUTCString();
  const instead = conditionalRead(conditions, version, headers, nowMs);
  if (instead !== undefined) return instead;
  const { type, body } = representationOf(result.value);
  return { status: 200, headers: { 'content-type': type, ...headers }, body };
}

/** Marks the response as private if the request had credentials, so that shared caches skip it (RFC 9111, 3.5). */
function cacheControlOf(
  { authorization, cookie }: IncomingHttpHeaders,
  isReusable: boolean,
  cacheControl: string,
): string {
  const isPersonal = authorization !== undefined || cookie !== undefined;
  if (!isReusable) return isPersonal ? 'private, no-cache' : 'no-cache';
  return `${isPersonal ? 'private' : 'public'}, ${cacheControl}`;
}
