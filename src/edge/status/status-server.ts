/** A node's HTTP status server: /healthz, /readyz, /metrics and /live. */
import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http';
import type { ErrorDetails } from '../../core/errors.js';
import type { Log } from '../../ports/log.js';
import type { LiveSource } from '../../ports/admin.js';
import type { MetricsPage } from '../../ports/metrics.js';
import type { Tls } from '../../ports/tls.js';
import { buildHostAllowlist, isDisallowedHost } from '../host-allowlist.js';
import {
  startHttpListener,
  connectionSecurityOf,
  type HttpListener,
  type ConnectionSecurity,
} from '../http-listener.js';
import { JSON_TYPE, send } from '../http-server.js';
import { LiveEvents } from './live-events.js';

/** What the server reports about a node. /metrics and /live answer 503 while their source is missing. */
interface StatusSources {
  readonly readiness: () => ReadinessBody;
  readonly metrics?: MetricsPage | undefined;
  /** Source of the per-second statistics for /live. */
  readonly live?: LiveSource | undefined;
  /** Authenticates remote requests for /metrics and /live. Returns undefined if access is allowed. */
  readonly refusal?: ((headers: IncomingHttpHeaders) => ErrorDetails | undefined) | undefined;
}

interface StatusServerOptions extends StatusSources {
  readonly host: string;
  /** Additional accepted Host names. */
  readonly allowedHosts?: readonly string[] | undefined;
  /** TCP port to listen on; 0 selects a free port. */
  readonly port: number;
  /** Returns extra fields for /healthz, which succeeds whenever the process can respond. */
  readonly health: () => object;
  /** TLS certificates for HTTPS. If omitted, only plain HTTP is served. */
  readonly tls?: Tls | undefined;
  readonly log: Log;
}

/** The body of /readyz. `reason` explains why the node is not ready; other fields are passed through. */
export interface ReadinessBody {
  readonly ready: boolean;
  readonly reason?: string | undefined;
}

export interface StatusServer extends HttpListener {
  /** Replaces the sources. A node listens before it opens its store, and calls this once it runs. */
  report(sources: Required<StatusSources>): void;
}

const STARTING_ERROR_BODY = { error: 'The node is starting; /readyz shows its progress.' };

const REQUEST_TIMEOUT_MS = 5_000;

/** Starts the status server. Rejects with the socket error, such as EADDRINUSE, if it cannot listen. */
export async function startStatusServer(initial: StatusServerOptions): Promise<StatusServer> {
  let options = initial;
  let events = options.live && new LiveEvents(options.live);
  const port = await startHttpListener(options, { requestTimeout: REQUEST_TIMEOUT_MS }, (request, response) => {
    handleRequest(options, events, request, response).catch((error: unknown) => {
      options.log.error({ error, path: request.url }, 'Failed to handle an HTTP request');
      if (response.headersSent) response.destroy();
      else sendJson(response, 500, { error: 'Internal error; see the log.' });
    });
  });
  return {
    ...port,
    report: (sources) => {
      options = { ...initial, ...sources };
      events = new LiveEvents(sources.live);
    },
  };
}

async function handleRequest(
  options: StatusServerOptions,
  events: LiveEvents | undefined,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const { method = 'GET', url = '/' } = request;
  if (method !== 'GET' && method !== 'HEAD') {
    response.setHeader('allow', 'GET, HEAD');
    return sendJson(response, 405, { error: `${method} is not allowed; use GET.` });
  }
  const path = url.split('?', 1)[0];
  if (rejectIfUnauthorized(options, path, request, response)) return;
  switch (path) {
    case '/healthz':
      return sendJson(response, 200, { status: 'ok', ...options.health() });
    case '/readyz': {
      const readiness = options.readiness();
      return sendJson(response, readiness.ready ? 200 : 503, readiness);
    }
    case '/metrics': {
      if (options.metrics === undefined) return sendJson(response, 503, STARTING_ERROR_BODY);
      const { contentType, text } = await options.metrics.scrape();
      return sendUncached(response, 200, contentType, text);
    }
    case '/live':
      if (events === undefined) return sendJson(response, 503, STARTING_ERROR_BODY);
      if (method === 'GET')
        return events.serve(
          response,
          () => checkMetricsAccess(options, connectionSecurityOf(request), request.headers) === undefined,
        );
      return sendUncached(response, 200, 'text/event-stream; charset=utf-8', '');
    default: {
      const known = ['/healthz', '/readyz', '/metrics', '/live'];
      return sendJson(response, 404, { error: 'Not found.', known });
    }
  }
}

/** Checks access. If it is denied, sends the error response and returns true. */
function rejectIfUnauthorized(
  options: StatusServerOptions,
  path: string | undefined,
  request: IncomingMessage,
  response: ServerResponse,
): boolean {
  const { host = '' } = request.headers;
  if (isDisallowedHost(buildHostAllowlist(options.host, options.allowedHosts ?? []), host)) {
    sendJson(response, 421, { error: `The host name ${host} is not allowed. Use the node's IP address.` });
    return true;
  }
  if (path !== '/metrics' && path !== '/live') return false;
  const why = checkMetricsAccess(options, connectionSecurityOf(request), request.headers);
  if (why === undefined) return false;
  const isUnknown = why.code === 'UNAUTHENTICATED';
  if (isUnknown) response.setHeader('www-authenticate', 'Basic realm="fulcrum", Bearer');
  sendJson(response, isUnknown ? 401 : 403, { error: why.message });
  return true;
}

/** Checks access to /metrics and /live. If TLS is configured, remote clients must use HTTPS and authenticate. */
export function checkMetricsAccess(
  { tls, refusal }: Pick<StatusServerOptions, 'tls' | 'refusal'>,
  { isLocal, isEncrypted }: ConnectionSecurity,
  headers: IncomingHttpHeaders,
): ErrorDetails | undefined {
  if (tls === undefined || isLocal) return undefined;
  if (isEncrypted) return refusal?.(headers);
  const message = 'Remote access to this path requires HTTPS.';
  return { code: 'PERMISSION_DENIED', message, definite: true, retryable: false };
}

function sendJson(response: ServerResponse, status: number, body: object): void {
  sendUncached(response, status, JSON_TYPE, JSON.stringify(body));
}

function sendUncached(response: ServerResponse, status: number, type: string, body: string): void {
  send(response, status, { 'content-type': type, 'cache-control': 'no-store' }, body);
}
