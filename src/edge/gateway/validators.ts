/**
 * Derives the HTTP validators (RFC 9110, 8.8) from a value's version: a strong ETag and, if possible, a Last-Modified
 * date.
 */
import { parseVersion } from '../../core/register/version.js';

/**
 * HTTP dates have one-second resolution, so Last-Modified is withheld until no further write can fall in the same
 * second. This margin covers the maximum clock skew of 0.5 s.
 */
const CLOCK_SKEW_MARGIN_MS = 2_000;

/** Returns the ETag of a version, or undefined if the key was never written. */
export function entityTag(version: string | undefined): string | undefined {
  return version === undefined ? undefined : `"${version}"`;
}

/**
 * Returns a version's write time in Unix milliseconds, rounded down to a second, or undefined if it is unknown. A write
 * by the key's owner only increments the version's `sub` counter (docs/protocol.md rule 6), so a version with `sub`
 * above 0 holds the time of an earlier write.
 */
export function writeTimestampMs(version: string | undefined): number | undefined {
  const parsed = version === undefined ? undefined : parseVersion(version);
  return parsed === undefined || parsed.sub > 0 ? undefined : Math.floor(parsed.time / 1_000_000) * 1_000;
}

/** Returns {@link writeTimestampMs}, or undefined while another write could still get the same date. */
export function lastModifiedMs(version: string | undefined, nowMs: number): number | undefined {
  const atMs = writeTimestampMs(version);
  return atMs !== undefined && isDateFinal(atMs, nowMs) ? atMs : undefined;
}

/** Whether no further write can get the date `atMs`. */
export function isDateFinal(atMs: number, nowMs: number): boolean {
  return atMs + 1_000 + CLOCK_SKEW_MARGIN_MS <= nowMs;
}
