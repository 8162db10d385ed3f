/**
 * Access control for the console.
 *
 * Local clients may read statistics without credentials, but no keys or values. Remote clients need a console that
 * listens on a public address, and the token printed at startup.
 * The Host header must be an IP address or a name of this machine, which blocks DNS rebinding.
 *
 * To prevent cross-site request forgery, a request that changes the cluster must also be same-origin JSON and carry the
 * token in a custom header, which forms and images cannot set.
 */
import { createHash, timingSafeEqual } from 'node:crypto';
import type { IncomingHttpHeaders } from 'node:http';
import type { ConsoleView } from './api.js';
import { tokenIn } from '../edge/http-authorization.js';
import { isDisallowedHost, type HostAllowlist } from '../edge/host-allowlist.js';

export const TOKEN_HEADER = 'x-fulcrum-token';

export interface AccessRules {
  readonly token: string;
  /** Accepted names in the Host header. The port is not checked, because a tunnel or container may change it. */
  readonly hosts: HostAllowlist;
  /** Whether the console accepts connections from other machines. */
  readonly isOpen: boolean;
  /** Whether the console also serves HTTPS. */
  readonly isSecured?: boolean | undefined;
}

interface Requester {
  readonly headers: IncomingHttpHeaders;
  readonly remoteAddress: string | undefined;
}

/** A rejected request. `reason` states the cause and the remedy. */
export interface HttpRefusal {
  readonly status: 401 | 403 | 415 | 421;
  readonly code: 'wrong_host' | 'wrong_origin' | 'not_loopback' | 'not_json' | 'no_token';
  readonly reason: string;
}

/** Checks read access, which every request needs. Returns undefined if access is allowed. */
export function checkReadAccess(rules: AccessRules, { headers, remoteAddress }: Requester): HttpRefusal | undefined {
  if (!rules.isOpen && !isLoopback(remoteAddress)) return NOT_LOOPBACK;
  if (headers.host && !isDisallowedHost(rules.hosts, headers.host))
    return checkRemoteToken(rules, headers, remoteAddress);
  return {
    status: 421,
    code: 'wrong_host',
    reason:
      'This console is served only under its own host names. Open the URL printed at startup, or use an IP address.',
  };
}

/** Requires the token from remote clients, even for reads. Browsers send it as the Basic auth password. */
function checkRemoteToken(
  { token }: AccessRules,
  headers: IncomingHttpHeaders,
  remoteAddress: string | undefined,
): HttpRefusal | undefined {
  if (isLoopback(remoteAddress)) return undefined;
  const given = headers[TOKEN_HEADER] ?? tokenIn(headers)?.replace(/^[^:]*:/, '');
  return typeof given === 'string' && sameSecret(given, token) ? undefined : NO_TOKEN;
}

/** Checks a request that changes the cluster or reads keys. Returns undefined if the request is allowed. */
export function checkControlAccess(rules: AccessRules, requester: Requester): HttpRefusal | undefined {
  return (
    checkReadAccess(rules, requester) ??
    originRefusal(rules, requester.headers) ??
    contentRefusal(rules, requester.headers)
  );
}

/** Rejects cross-origin requests. A missing Origin (as from curl) is allowed, because the token is still required. */
function originRefusal(rules: AccessRules, headers: IncomingHttpHeaders): HttpRefusal | undefined {
  const { origin, host = '' } = headers;
  const site = headers['sec-fetch-site'];
  const isOwn = origin === undefined || ownOrigins(rules, host.toLowerCase()).includes(origin.toLowerCase());
  if (isOwn && (site === undefined || site === 'same-origin' || site === 'none')) return undefined;
  return {
    status: 403,
    code: 'wrong_origin',
    reason: 'Cross-origin request rejected. Only the console page may change the cluster.',
  };
}

function ownOrigins({ isSecured = false }: AccessRules, host: string): string[] {
  return isSecured ? [`http://${host}`, `https://${host}`] : [`http://${host}`];
}

function contentRefusal(rules: AccessRules, headers: IncomingHttpHeaders): HttpRefusal | undefined {
  if (headers['content-type']?.split(';', 1)[0]?.trim().toLowerCase() !== 'application/json') {
    return { status: 415, code: 'not_json', reason: 'Send JSON, with content-type: application/json.' };
  }
  return hasToken(rules, headers) ? undefined : NO_TOKEN;
}

export function hasToken({ token }: AccessRules, headers: IncomingHttpHeaders): boolean {
  const given = headers[TOKEN_HEADER];
  return typeof given === 'string' && sameSecret(given, token);
}

/** Hides the application's keys and values, for a request without the token. */
export function redactKeysAndValues(view: ConsoleView): ConsoleView {
  const hidden = { key: '(hidden key)', lost: '(hidden value)', kept: '(hidden value)' };
  return { ...view, conflicts: view.conflicts.map((conflict) => ({ ...conflict, ...hidden })) };
}

const NO_TOKEN: HttpRefusal = {
  status: 401,
  code: 'no_token',
  reason:
    'The token is missing or wrong. Open the URL printed at startup, which contains it. From another machine, also ' +
    'enter the token as the password.',
};

const NOT_LOOPBACK: HttpRefusal = {
  status: 403,
  code: 'not_loopback',
  reason: 'This console accepts only local connections. For remote access, use up --console-host or console --host.',
};

function isLoopback(address: string | undefined): boolean {
  return address !== undefined && /^(?:::ffff:)?127\.|^::1$/.test(address);
}

/** Compares two secrets in constant time. Hashing makes their lengths equal. */
function sameSecret(a: string, b: string): boolean {
  const digest = (text: string): Buffer => createHash('sha256').update(text).digest();
  return timingSafeEqual(digest(a), digest(b));
}
