/**
 * The HTTP gateway. It serves reads through an edge cache that revalidates by version, and uses the SDK to balance each
 * request across the nodes (layer 7).
 *
 *   GET PUT DELETE /kv/KEY     read, write or delete a key
 *   GET            /kv/PREFIX/ list keys in pages, or stream changes with ?watch
 *   POST           /kv/PREFIX/ create a key with a generated name
 *   GET            / /cache /metrics /healthz /readyz
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Client } from '../../client/client.js';
import type { NearCache } from '../../client/cache/near-cache.js';
import { PIPE_RECONNECT_MAX_MS, TOTAL_TIMEOUT_MS } from '../../core/defaults.js';
import { FulcrumError, invalidArgument } from '../../core/errors.js';
import type { UploadBudget } from '../../core/limits/upload-budget.js';
import type { Clock } from '../../ports/clock.js';
import type { Tls } from '../../ports/tls.js';
import type { Log } from '../../ports/log.js';
import type { MetricFamily, MetricsPage } from '../../ports/metrics.js';
import { CacheAnalytics } from './cache/cache-analytics.js';
import { cachePage, PAGE_HEADERS } from './cache/cache-page.js';
import { RenderedHits } from './cache/rendered-reads.js';
import { Cors } from './cors.js';
import type { GatewayResponse, GatewayRequest } from './http-messages.js';
import { freshnessOf, type Freshness, type FreshnessOptions } from './cache-directives.js';
import { accessRefusal } from './gateway-access.js';
import { gatewayMetrics } from './gateway-metrics.js';
import { tokenIn } from '../http-authorization.js';
import { buildHostAllowlist, type HostAllowlist } from '../host-allowlist.js';
import { startHttpListener, connectionSecurityOf } from '../http-listener.js';
import { JSON_TYPE, send, sendStream } from '../http-server.js';
import { RefusedBodyError } from '../body-decoding.js';
import { IncomingRequest } from './incoming-request.js';
import { listPrefix } from './kv-listing.js';
import { readKey } from './kv-read.js';
import { watchPrefix } from './kv-watch.js';
import { deleteKey, createUnderPrefix, putKey } from './kv-write.js';
import { conditionalRead, preconditionsOf } from './preconditions.js';
import { AUTH_CHALLENGE, problem, errorToResponse } from './problem-details.js';
import type { UserClients } from './user-clients.js';

interface GatewayOptions extends FreshnessOptions {
  /**
   * SDK client whose in-process cache must use the same `freshMs`, `refreshMs` and `fallbackMs` as the gateway. The
   * caller must close the client.
   */
  readonly client: Client;
  /** Per-user clients. If omitted, the `Authorization` header is ignored. */
  readonly users?: UserClients | undefined;
  /**
   * Whether the cluster requires authentication when the gateway starts. If authentication is enabled later, the
   * gateway detects that automatically.
   */
  readonly isClosed?: boolean | undefined;
  /** TLS certificates for HTTPS. If omitted, only plain HTTP is served. */
  readonly tls?: Tls | undefined;
  /** Bind address. */
  readonly host: string;
  /** TCP port to listen on; 0 selects a free port. */
  readonly port: number;
  /** Additional accepted Host names, such as that of a reverse proxy. */
  readonly allowedHosts?: readonly string[] | undefined;
  /** Origins whose pages may use the routes under /kv/, such as `https://app.example`. */
  readonly allowedOrigins?: readonly string[] | undefined;
  /** Shutdown grace period, long enough for a call of `client` to finish. Default: the SDK's default timeout. */
  readonly graceMs?: number | undefined;
  /** Bounds the requests that are still arriving. */
  readonly uploads: UploadBudget;
  readonly clock: Clock;
  readonly log: Log;
  /** Creates the /metrics page from a collector function. */
  readonly metrics: (collect: () => readonly MetricFamily[]) => MetricsPage;
}

export interface Gateway {
  readonly port: number;
  /** Stops accepting requests and waits for those in flight. */
  close(): Promise<void>;
}

/** Time limit for receiving a request. The SDK's timeout limits its processing. */
const REQUEST_TIMEOUT_MS = 30_000;
const KV_PATH_PREFIX = '/kv/';
/** A running node rejects a client again within this time: the longest backoff plus one connection attempt. */
const REJECTION_INTERVAL_MAX_MS = 2 * PIPE_RECONNECT_MAX_MS;

/** Starts the gateway. Rejects with the socket error, such as EADDRINUSE, if it cannot listen. */
export async function startGateway(options: GatewayOptions): Promise<Gateway> {
  const { nearCache } = options.client;
  if (nearCache === undefined) throw invalidArgument('A gateway needs a client with a near cache.');
  const site = new GatewayHandler(options, nearCache);
  const server = await startHttpListener(options, { requestTimeout: REQUEST_TIMEOUT_MS }, (request, response) => {
    void site.serve(request, response);
  });
  return {
    port: server.port,
    close: () => {
      site.isEnding = true;
      return server.close(options.graceMs ?? TOTAL_TIMEOUT_MS);
    },
  };
}

class GatewayHandler {
  /** True during shutdown. */
  isEnding = false;
  /** Whether the cluster requires authentication. If so, anonymous requests may not see keys or their names. */
  #requiresAuth: boolean;
  /** When a node last rejected the gateway's own client as unauthenticated. */
  #rejectedAtMs = -Infinity;
  readonly #options: GatewayOptions;
  readonly #cache: NearCache;
  readonly #freshness: Freshness;
  readonly #allowedHosts: HostAllowlist;
  readonly #cors: Cors;
  readonly #analytics = new CacheAnalytics();
  readonly #hits = new RenderedHits();
  readonly #metrics: MetricsPage;
  /** Response counts by HTTP status. */
  readonly #responsesByStatus = new Map<number, number>();

  constructor(options: GatewayOptions, cache: NearCache) {
    this.#options = options;
    this.#cache = cache;
    this.#freshness = freshnessOf(options);
    this.#requiresAuth = options.isClosed === true;
    options.client.onEvent(({ kind }) => {
      if (kind !== 'unauthenticated') return;
      this.#requiresAuth = true;
      this.#rejectedAtMs = options.clock.monotonicMs();
    });
    this.#allowedHosts = buildHostAllowlist(options.host, options.allowedHosts ?? []);
    this.#cors = new Cors(options.allowedOrigins ?? []);
    this.#metrics = options.metrics(() =>
      gatewayMetrics(this.#buildCacheReport(), cache.stats, this.#responsesByStatus),
    );
  }

  async serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const exchange = new IncomingRequest(request, response, this.#options.uploads);
    const answer = this.#isTransportAllowed(request)
      ? await this.#routeRequest(exchange)
      : problem(403, 'Remote access to this gateway requires HTTPS. Nothing was done.', {
          definite: true,
        });
    exchange.releaseBody();
    const checked = this.#applyPreconditions(exchange, answer);
    const { status, headers, body, pieces } = exchange.path.startsWith(KV_PATH_PREFIX)
      ? this.#cors.share(request.headers, checked)
      : checked;
    this.#responsesByStatus.set(status, (this.#responsesByStatus.get(status) ?? 0) + 1);
    if (response.destroyed) return;
    // Disable keep-alive during shutdown, or if the request body is unread and would otherwise have to be drained.
    if (!request.complete || this.isEnding) response.setHeader('connection', 'close');
    try {
      const all = { ...headers, 'x-content-type-options': 'nosniff' };
      if (pieces === undefined || request.method === 'HEAD') send(response, status, all, body);
      else await sendStream(response, status, all, body, pieces);
    } catch (error) {
      this.#options.log.error({ error, path: request.url }, 'Failed to send a response');
      response.destroy();
    }
    // Stop the source of a streamed response. A HEAD request or a failed precondition never reads the stream, so its
    // subscription to key changes would otherwise leak.
    if (answer.pieces !== undefined) exchange.abort();
  }

  /** Applies a read's preconditions to a response without validators: a listing, a stream or a status page. */
  #applyPreconditions(exchange: GatewayRequest, answer: GatewayResponse): GatewayResponse {
    if (exchange.method !== 'GET' || answer.status !== 200 || 'etag' in answer.headers) return answer;
    const nowMs = this.#options.clock.physicalMicros() / 1_000;
    return conditionalRead(preconditionsOf(exchange, nowMs), undefined, answer.headers, nowMs) ?? answer;
  }

  #isTransportAllowed(request: IncomingMessage): boolean {
    if (this.#options.tls === undefined) return true;
    const { isLocal, isEncrypted } = connectionSecurityOf(request);
    return isLocal || isEncrypted;
  }

  #report(): object {
    const { entries, bytes, evicted } = this.#cache.stats;
    const { freshMs, refreshMs, fallbackMs } = this.#freshness;
    return { freshMs, refreshMs, fallbackMs, ...this.#buildCacheReport(), held: { entries, bytes, evicted } };
  }

  async #routeRequest(exchange: GatewayRequest): Promise<GatewayResponse> {
    try {
      const refusal = accessRefusal(
        this.#allowedHosts,
        exchange.method,
        exchange.headers,
        this.#cors.allows(exchange.headers),
      );
      if (refusal !== undefined) return problem(refusal.status, refusal.reason, { definite: true });
      if (!exchange.path.startsWith(KV_PATH_PREFIX)) return await this.#handleStatusRequest(exchange);
      return this.#cors.preflight(exchange) ?? (await this.#handleAsUser(exchange));
    } catch (error) {
      const isExpected = error instanceof FulcrumError || error instanceof RefusedBodyError || exchange.signal.aborted;
      if (!isExpected) {
        this.#options.log.error({ error, path: exchange.path }, 'Failed to handle a request');
      }
      return errorToResponse(error);
    }
  }

  async #handleAsUser(exchange: GatewayRequest): Promise<GatewayResponse> {
    const { client, users } = this.#options;
    const token = users && tokenIn(exchange.headers);
    if (token === undefined && this.#requiresAuth) {
      const why = 'Authentication required: send Authorization: Bearer NAME:SECRET, or use Basic authentication.';
      return problem(401, `${why} Nothing was done.`, { code: 'UNAUTHENTICATED', definite: true }, AUTH_CHALLENGE);
    }
    if (token === undefined) return this.#handleKeyRequest(exchange, client, this.#cache);
    const answer = await users!.use(token, async (own, keepOpen) => {
      const response = await this.#handleKeyRequest(exchange, own, own.nearCache!, token.split(':', 1)[0]);
      if (response.pieces !== undefined) keepOpen(exchange.signal);
      return response;
    });
    // Prevent intermediate caches from serving this response to other users.
    return { ...answer, headers: { ...answer.headers, vary: 'authorization' } };
  }

  #handleKeyRequest(
    exchange: GatewayRequest,
    client: Client,
    cache: NearCache,
    user?: string,
  ): GatewayResponse | Promise<GatewayResponse> {
    const { clock } = this.#options;
    const writer = { client, clock, user };
    const { method, path } = exchange;
    const key = keyOf(path.slice(KV_PATH_PREFIX.length));
    if (path.endsWith('/')) {
      if (method === 'GET')
        return exchange.query.has('watch') ? watchPrefix(client, key, exchange) : listPrefix(client, key, exchange);
      return method === 'POST' ? createUnderPrefix(writer, key, exchange) : wrongMethod('GET, HEAD, POST');
    }
    if (method === 'PUT') return putKey(writer, key, exchange);
    if (method === 'DELETE') return deleteKey(writer, key, exchange);
    if (method !== 'GET') return wrongMethod('GET, HEAD, PUT, DELETE');
    const deps = { client, cache, clock, freshness: this.#freshness, analytics: this.#analytics, hits: this.#hits };
    return readKey(deps, key, exchange);
  }

  async #handleStatusRequest({ method, path }: GatewayRequest): Promise<GatewayResponse> {
    if (method !== 'GET') return wrongMethod('GET, HEAD');
    switch (path) {
      case '/':
        return {
          status: 200,
          headers: PAGE_HEADERS,
          body: cachePage(this.#buildCacheReport(), this.#freshness, this.#cache),
        };
      case '/cache':
        return json(200, this.#report());
      case '/metrics': {
        const { contentType, text } = await this.#metrics.scrape();
        return { status: 200, headers: { 'content-type': contentType, 'cache-control': 'no-store' }, body: text };
      }
      case '/healthz':
        return json(200, { status: 'ok' });
      case '/readyz': {
        const connected = this.#options.client.cluster.nodes.filter((node) => node.connected).map(({ id }) => id);
        // A node that keeps rejecting the gateway's own client is reachable, and can serve authenticated users.
        const isRejected = this.#options.clock.monotonicMs() - this.#rejectedAtMs < REJECTION_INTERVAL_MAX_MS;
        const ready = connected.length > 0 || isRejected;
        return json(ready ? 200 : 503, { ready, connected });
      }
      default:
        return problem(404, `Unknown path ${path}. Keys are at ${KV_PATH_PREFIX}KEY.`, { definite: true });
    }
  }

  #buildCacheReport(): ReturnType<CacheAnalytics['report']> {
    const report = this.#analytics.report(this.#options.clock.monotonicMs());
    return this.#requiresAuth ? { ...report, prefixes: [], keys: [] } : report;
  }
}

/** Decodes a key from the path, in which slashes may be literal or encoded. Throws INVALID_ARGUMENT. */
function keyOf(encoded: string): string {
  try {
    return decodeURIComponent(encoded);
  } catch (cause) {
    throw invalidArgument(`The key ${encoded} is not valid percent-encoded UTF-8.`, cause);
  }
}

function wrongMethod(allow: string): GatewayResponse {
  return problem(405, `This HTTP method is not allowed for this path. Use ${allow}.`, { definite: true }, { allow });
}

function json(status: number, document: object): GatewayResponse {
  const headers = { 'content-type': JSON_TYPE, 'cache-control': 'no-store' };
  return { status, headers, body: `${JSON.stringify(document)}\n` };
}
