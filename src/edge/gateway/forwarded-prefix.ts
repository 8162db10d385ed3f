import type { IncomingHttpHeaders } from 'node:http';

/** Non-empty path segments (RFC 3986), so that a prefix can neither name another host nor end a `Link` target. */
const PATH = /^(?:\/[\w.~!$&'()*+;=:@%-]+)*$/;

/**
 * Returns the path under which reverse proxies serve the gateway, or '' if the request names no valid one. A chain of
 * proxies lists its prefixes from the outermost to the innermost.
 */
export function forwardedPrefix(headers: IncomingHttpHeaders): string {
  const parts = String(headers['x-forwarded-prefix'] ?? '')
    .split(',')
    .map((part) => part.trim().replace(/\/$/, ''));
  return parts.every((part) => PATH.test(part)) ? parts.join('') : '';
}
