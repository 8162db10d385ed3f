/** Parses and evaluates the precondition headers of a request (RFC 9110, section 13). */
import type { IncomingHttpHeaders } from 'node:http';
import { invalidArgument } from '../../core/errors.js';
import type { GatewayRequest, GatewayResponse } from './http-messages.js';
import { parseHttpDate } from './http-date.js';
import { problem, type ProblemMembers } from './problem-details.js';
import { entityTag, lastModifiedMs, writeTimestampMs } from './validators.js';

/** `*`, or entity tags as they were sent, with their quotes and any `W/`. */
type EntityTags = '*' | readonly string[];

/** The preconditions that apply. If-Range never does, because the gateway serves no ranges. */
export interface Preconditions {
  readonly match: EntityTags | undefined;
  readonly unmodifiedSinceMs: number | undefined;
  readonly noneMatch: EntityTags | undefined;
  readonly modifiedSinceMs: number | undefined;
}

/** The current state of a request's target. Only the value of a key has a version. */
export interface ResourceState {
  readonly exists: boolean;
  readonly version?: string | undefined;
}

type FailedHeader = 'If-Match' | 'If-Unmodified-Since' | 'If-None-Match' | 'If-Modified-Since';

const TAG = /(?:W\/)?"[^\s"]*"/g;

/**
 * Returns undefined if the request is unconditional. Omits the dates that RFC 9110 says to ignore. Throws
 * INVALID_ARGUMENT for a malformed entity tag in a write; in a read, such a tag matches nothing.
 */
export function preconditionsOf(
  { method, headers }: Pick<GatewayRequest, 'method' | 'headers'>,
  nowMs: number,
): Preconditions | undefined {
  const isRead = method === 'GET';
  const match = tagsOf(headers, 'if-match', isRead);
  const noneMatch = tagsOf(headers, 'if-none-match', isRead);
  const unmodifiedSinceMs = match === undefined ? parseHttpDate(headers['if-unmodified-since'], nowMs) : undefined;
  const modifiedSinceMs =
    isRead && noneMatch === undefined ? parseHttpDate(headers['if-modified-since'], nowMs) : undefined;
  if ((match ?? unmodifiedSinceMs ?? noneMatch ?? modifiedSinceMs) === undefined) return undefined;
  return { match, unmodifiedSinceMs, noneMatch, modifiedSinceMs };
}

function tagsOf(
  headers: IncomingHttpHeaders,
  name: 'if-match' | 'if-none-match',
  isRead: boolean,
): EntityTags | undefined {
  const text = headers[name];
  if (text === undefined || text === '*') return text;
  const tags = text.match(TAG);
  if (tags !== null && /^[\s,]*$/.test(text.replace(TAG, ''))) return tags;
  if (isRead) return [];
  throw invalidArgument(`The ${name} header must be * or a list of quoted ETags, not ${text}. Nothing was changed.`);
}

/** Returns the first header whose condition is false, in the order of RFC 9110, 13.2.2. */
export function failedHeader(
  conditions: Preconditions,
  target: ResourceState,
  nowMs: number,
): FailedHeader | undefined {
  const { match, unmodifiedSinceMs, noneMatch, modifiedSinceMs } = conditions;
  const version = target.exists ? target.version : undefined;
  const tag = entityTag(version);
  const matches = (tags: EntityTags, prefix = ''): boolean =>
    tags === '*' ? target.exists : tag !== undefined && tags.includes(prefix + tag);
  if (match !== undefined && !matches(match)) return 'If-Match';
  if (unmodifiedSinceMs !== undefined && version !== undefined) {
    // A value without a known write time may have been written just now.
    const modifiedMs = writeTimestampMs(version) ?? Math.floor(nowMs / 1_000) * 1_000;
    if (modifiedMs > unmodifiedSinceMs) return 'If-Unmodified-Since';
  }
  if (noneMatch !== undefined && (matches(noneMatch) || matches(noneMatch, 'W/'))) return 'If-None-Match';
  if (modifiedSinceMs === undefined) return undefined;
  return (lastModifiedMs(version, nowMs) ?? Infinity) <= modifiedSinceMs ? 'If-Modified-Since' : undefined;
}

/** Returns the 304 or 412 that replaces a successful read with these `headers`, or undefined if the read stands. */
export function conditionalRead(
  conditions: Preconditions | undefined,
  version: string | undefined,
  headers: GatewayResponse['headers'],
  nowMs: number,
): GatewayResponse | undefined {
  if (conditions === undefined) return undefined;
  const failed = failedHeader(conditions, { exists: true, version }, nowMs);
  if (failed === undefined) return undefined;
  if (failed === 'If-None-Match' || failed === 'If-Modified-Since') return { status: 304, headers, body: '' };
  return preconditionFailed(conditions, failed, { currentVersion: version });
}

export function preconditionFailed(
  conditions: Preconditions | undefined,
  header: FailedHeader,
  more: ProblemMembers = {},
): GatewayResponse {
  const detail = `The condition in ${header} is false. Nothing was changed. ${remedyFor(header, conditions?.match)}`;
  return problem(412, detail, { ...more, code: 'CONDITION_FAILED', definite: true, retryable: false });
}

function remedyFor(header: FailedHeader, match: Preconditions['match']): string {
  if (header === 'If-Unmodified-Since')
    return 'The value is newer, or its write time is not known. Read it again, and send its ETag in If-Match.';
  // RFC 9110, 13.1.1, requires the strong comparison. Reading again would return another weak tag.
  if (header === 'If-Match' && match !== '*' && match?.some((tag) => tag.startsWith('W/')) === true)
    return 'A weak ETag never matches. Send it without the "W/", which a proxy adds when it compresses a response.';
  return 'Read the current state, then decide whether to repeat the request.';
}
