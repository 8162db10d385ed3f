/**
 * Conditional requests (RFC 9110). A value's version is its strong ETag, and the version's time is its Last-Modified.
 */
import type { IncomingHttpHeaders } from 'node:http';
import { invalidArgument } from '../../core/errors.js';
import { parseVersion } from '../../core/register/version.js';

/**
 * HTTP dates have one-second resolution, so Last-Modified is withheld until no further write can fall in the same
 * second. This margin covers the maximum clock skew of 0.5 s.
 */
const CERTAIN_AFTER_MS = 2_000;

/** Returns the ETag of a version, or undefined if the key was never written. */
export function entityTag(version: string | undefined): string | undefined {
  return version === undefined ? undefined : `"${version}"`;
}

/**
 * Returns the write time in Unix milliseconds, rounded down to a second. Returns undefined while another write could
 * still get the same date.
 */
export function lastModifiedMs(version: string | undefined, nowMs: number): number | undefined {
  const parsed = version === undefined ? undefined : parseVersion(version);
  if (parsed === undefined) return undefined;
  const atMs = Math.floor(parsed.time / 1_000_000) * 1_000;
  return atMs + 1_000 + CERTAIN_AFTER_MS <= nowMs ? atMs : undefined;
}

/** Whether the client's copy is current. If-None-Match takes precedence over If-Modified-Since (RFC 9110, 13.2.2). */
export function isNotModified(
  headers: IncomingHttpHeaders,
  tag: string | undefined,
  modifiedMs: number | undefined,
): boolean {
  const noneMatch = headers['if-none-match'];
  if (noneMatch !== undefined) return tag !== undefined && matches(noneMatch, tag);
  const since = Date.parse(headers['if-modified-since'] ?? '');
  // Accept any If-Modified-Since date at or after the last write, because clients need not echo the exact Last-Modified
  // value.
  return modifiedMs !== undefined && !Number.isNaN(since) && modifiedMs <= since;
}

/**
 * Converts precondition headers to the SDK's `expect` option, or undefined if there are none. Throws INVALID_ARGUMENT.
 */
export function expectedVersion(headers: IncomingHttpHeaders): string | undefined {
  const { 'if-match': match, 'if-none-match': noneMatch } = headers;
  if (match !== undefined && noneMatch !== undefined)
    throw invalidArgument('A write takes If-Match or If-None-Match, not both.');
  if (noneMatch !== undefined) {
    if (noneMatch.trim() !== '*')
      throw invalidArgument('On a write, If-None-Match must be * (write only if the key has no value).');
    return 'absent';
  }
  if (match === undefined) return undefined;
  const [, version = ''] = /^\s*"([^"]*)"\s*$/.exec(match) ?? [];
  if (parseVersion(version) === undefined)
    throw invalidArgument(`If-Match must be a single quoted ETag returned by a read, not ${match}.`);
  return version;
}

/** Whether an If-None-Match header matches the ETag. Ignores `W/` prefixes (weak comparison), as RFC 9110 requires. */
function matches(header: string, tag: string): boolean {
  if (header.trim() === '*') return true;
  return header.split(',').some((one) => one.trim().replace(/^W\//, '') === tag);
}
