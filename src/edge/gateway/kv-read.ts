/** GET /kv/KEY: reads through the edge cache, honouring Cache-Control and conditional headers. */
import type { IncomingHttpHeaders } from 'node:http';
import type { Client } from '../../client/client.js';
import type { NearCache } from '../../client/cache/near-cache.js';
import { isFresh } from '../../client/cache/cached-values.js';
import type { Level } from '../../core/level.js';
import type { Clock } from '../../ports/clock.js';
import type { CacheAnalytics } from './cache/cache-analytics.js';
import { ageAllowedMs, cacheControlWithin, directivesOf, type Freshness } from './cache-directives.js';
import { cacheStatus, lookupOutcome, type ServedOutcome, type LookupOutcome } from './cache/cache-lookup.js';
import { renderRead, type RenderedHits, type RenderedRead } from './cache/rendered-reads.js';
import type { GatewayResponse, GatewayRequest } from './http-messages.js';
import { rejectUnknownParams, levelOf } from './kv-query.js';
import { conditionalRead, preconditionsOf, type Preconditions } from './preconditions.js';
import { problem } from './problem-details.js';
import { representationOf } from './body-codec.js';
import { isDateFinal } from './validators.js';

interface ReadDeps {
  readonly client: Pick<Client, 'get'>;
  readonly cache: NearCache;
  readonly clock: Clock;
  readonly freshness: Freshness;
  readonly analytics: CacheAnalytics;
  readonly hits: RenderedHits;
}

interface LookupResult {
  readonly read: RenderedRead;
  readonly outcome: ServedOutcome;
  readonly ageMs: number;
  /** Age of the cached entry before this read. */
  readonly heldAgeMs: number | undefined;
}

/** What a request allows the cache to do. */
interface ReadTerms {
  readonly level: Level | undefined;
  readonly conditions: Preconditions | undefined;
  /** Whether caches may serve the response again. */
  readonly isReusable: boolean;
  readonly isBypass: boolean;
  readonly onlyIfCached: boolean;
  /** The maximum age of a cached value, or undefined for the cache's own. */
  readonly allowedMs: number | undefined;
}

export async function readKey(deps: ReadDeps, key: string, exchange: GatewayRequest): Promise<GatewayResponse> {
  const { clock, cache, analytics, freshness, hits } = deps;
  const terms = termsOf(deps, exchange);
  const startedMs = clock.monotonicMs();
  const held = cache.peek(key);
  const heldAgeMs = held?.ageMs;
  const record = (outcome: LookupOutcome, bytes: number): void => {
    const nowMs = clock.monotonicMs();
    analytics.record({ key, outcome, heldAgeMs, bytes, tookMs: nowMs - startedMs }, nowMs);
  };
  const isHit = held !== undefined && !terms.isBypass && isFresh(held.ageMs, terms.allowedMs ?? freshness.freshMs);
  if (terms.onlyIfCached && !isHit) {
    record('failed', 0);
    return problem(
      504,
      `The request specified only-if-cached, but no fresh enough value of ${JSON.stringify(key)} is cached.`,
    );
  }
  try {
    const kept = isHit ? hits.get(held.entry, held.policy) : undefined;
    const looked: LookupResult =
      kept === undefined
        ? await lookUp(deps, key, terms, heldAgeMs, exchange.signal)
        : { read: kept, outcome: 'hit', ageMs: heldAgeMs!, heldAgeMs };
    const answer = buildReadResponse(deps, key, exchange, terms, looked);
    const bytes = Buffer.byteLength(answer.body);
    if (isHit && kept === undefined && looked.outcome === 'hit' && answer.status === 200)
      hits.add(held.entry, looked.read, bytes);
    record(looked.outcome, bytes);
    return answer;
  } catch (error) {
    record('failed', 0);
    throw error;
  }
}

function termsOf({ clock, freshness }: ReadDeps, exchange: GatewayRequest): ReadTerms {
  rejectUnknownParams(exchange.query, ['level']);
  const level = levelOf(exchange.query);
  const directives = directivesOf(exchange.headers['cache-control'], exchange.headers.pragma);
  const { noStore, onlyIfCached } = directives;
  // A response that comes from a cache is only eventually consistent, so a read that specifies a level gets none.
  const isReusable = freshness.allowsReuse && level === undefined;
  const conditions = preconditionsOf(exchange, clock.physicalMicros() / 1_000);
  // A cache must not evaluate If-Match and If-Unmodified-Since (RFC 9111, 4.3.2).
  const needsCluster = !isReusable || (conditions?.match ?? conditions?.unmodifiedSinceMs) !== undefined;
  const asked = needsCluster ? 0 : ageAllowedMs(directives, freshness.freshMs);
  // An only-if-cached request must not contact the cluster. Always pass it a maximum age, because the cache then skips
  // its background refresh.
  const allowedMs = onlyIfCached ? (asked ?? freshness.freshMs + freshness.refreshMs) : asked;
  return { level, conditions, isReusable, isBypass: noStore && !onlyIfCached, onlyIfCached, allowedMs };
}

async function lookUp(
  { client, cache }: ReadDeps,
  key: string,
  { level, isBypass, allowedMs }: ReadTerms,
  heldAgeMs: number | undefined,
  signal: AbortSignal,
): Promise<LookupResult> {
  if (isBypass)
    return { read: renderRead(await client.get(key, { level, signal })), outcome: 'bypass', ageMs: 0, heldAgeMs };
  const result = await cache.get(key, { level, maxAgeMs: allowedMs, signal });
  const outcome = lookupOutcome(result.source, heldAgeMs !== undefined);
  return { read: renderRead(result), outcome, ageMs: result.ageMs, heldAgeMs };
}

function buildReadResponse(
  deps: ReadDeps,
  key: string,
  exchange: GatewayRequest,
  { isReusable, conditions }: ReadTerms,
  { read, outcome, ageMs, heldAgeMs }: LookupResult,
): GatewayResponse {
  const { found, version, tag, written, receiptHeaders } = read;
  const nowMs = deps.clock.physicalMicros() / 1_000;
  const ttlMs = deps.cache.remainingTtlMs(read);
  // A leading spread copies an object's layout at once. Any other is several times slower.
  const headers: Record<string, string> = {
    ...receiptHeaders,
    'cache-control': cacheControlOf(exchange.headers, isReusable, cacheControlWithin(deps.freshness, ttlMs)),
    'cache-status': cacheStatus(outcome, deps.freshness.freshMs, { ageMs, heldAgeMs, ttlMs }),
    age: String(Math.floor(ageMs / 1_000)),
  };
  if (!found) {
    const absent = problem(404, `${JSON.stringify(key)} has no value.`, { code: 'NOT_FOUND', definite: true });
    return { ...absent, headers: { ...absent.headers, ...headers } };
  }
  if (tag !== undefined) headers['etag'] = tag;
  if (written !== undefined && isDateFinal(written.atMs, nowMs)) headers['last-modified'] = written.date;
  const instead = conditionalRead(conditions, version, headers, nowMs);
  if (instead !== undefined) return instead;
  if ('value' in read.content) read.content = representationOf(read.content.value);
  headers['content-type'] = read.content.type;
  return { status: 200, headers, body: read.content.body };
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
