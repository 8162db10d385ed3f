/**
 * Protects the gateway from requests that other sites make through a browser: rejects unknown Host names (DNS
 * rebinding) and cross-site writes (CSRF). Users are authenticated separately, by the nodes.
 */
import type { IncomingHttpHeaders } from 'node:http';
import { isDisallowedHost, type HostAllowlist } from '../host-allowlist.js';

interface AccessRefusal {
  readonly status: 403 | 421;
  readonly reason: string;
}

export function accessRefusal(
  names: HostAllowlist,
  method: string,
  headers: IncomingHttpHeaders,
  isOriginAllowed = false,
): AccessRefusal | undefined {
  const host = headers.host?.toLowerCase() ?? '';
  if (isDisallowedHost(names, host)) {
    const reason = `The host name ${host} is not allowed. Use the gateway's IP address, or start it with --allow-host.`;
    return { status: 421, reason };
  }
  const { origin, 'sec-fetch-site': site } = headers;
  const isOwn = origin === undefined || originHost(origin) === host;
  const isFromElsewhere = !isOwn || site === 'cross-site' || site === 'same-site';
  if (method === 'GET' || !isFromElsewhere || isOriginAllowed) return undefined;
  return {
    status: 403,
    reason:
      'Cross-site writes are not allowed. Nothing was done. To allow a site, start the gateway with --allow-origin.',
  };
}

function originHost(origin: string): string {
  return origin.toLowerCase().replace(/^https?:\/\//, '');
}
