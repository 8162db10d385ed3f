/** Cross-origin resource sharing (the Fetch standard) for the origins that the operator names. */
import type { IncomingHttpHeaders } from 'node:http';
import type { GatewayRequest, GatewayResponse } from './http-messages.js';

const METHODS = 'GET, HEAD, PUT, POST, DELETE';
const PREFLIGHT_MAX_AGE_SECONDS = 600;
/** The response headers that a browser would otherwise hide from scripts. */
const EXPOSED_HEADERS = [
  ...['accept-encoding', 'age', 'allow', 'cache-status', 'etag', 'fulcrum-guarantee', 'fulcrum-receipt'],
  ...['idempotency-replayed', 'link', 'location', 'retry-after', 'www-authenticate'],
].join(', ');

/** Returns an origin as browsers send it, or undefined if the text is anything but one HTTP or HTTPS origin. */
export function parseOrigin(text: string): string | undefined {
  if (!URL.canParse(text) || text.includes('*')) return undefined;
  const { protocol, origin, href } = new URL(text);
  return /^https?:$/.test(protocol) && href === `${origin}/` ? origin : undefined;
}

export class Cors {
  /** `origins` are results of {@link parseOrigin}. */
  constructor(private readonly origins: readonly string[]) {}

  allows({ origin }: IncomingHttpHeaders): boolean {
    return origin !== undefined && this.origins.includes(origin);
  }

  /** Answers a preflight request from an allowed origin. Such a request carries no credentials. */
  preflight({ method, headers }: GatewayRequest): GatewayResponse | undefined {
    if (method !== 'OPTIONS' || headers['access-control-request-method'] === undefined || !this.allows(headers)) {
      return undefined;
    }
    const allowed = {
      'access-control-allow-methods': METHODS,
      'access-control-allow-headers': headers['access-control-request-headers'] ?? '',
      'access-control-max-age': String(PREFLIGHT_MAX_AGE_SECONDS),
    };
    return { status: 204, headers: allowed, body: '' };
  }

  /** Lets an allowed origin read the response. Every response varies by origin, so that caches keep them apart. */
  share(request: IncomingHttpHeaders, response: GatewayResponse): GatewayResponse {
    if (this.origins.length === 0) return response;
    const { vary } = response.headers;
    const headers = { ...response.headers, vary: vary === undefined ? 'origin' : `${vary}, origin` };
    if (!this.allows(request)) return { ...response, headers };
    const shared = { 'access-control-allow-origin': request.origin!, 'access-control-expose-headers': EXPOSED_HEADERS };
    return { ...response, headers: { ...headers, ...shared } };
  }
}
