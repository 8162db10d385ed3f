/** The validators of a value (RFC 9110, 8.8). Its version is its strong ETag, and may tell its Last-Modified date. */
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
 * Returns the write time in Unix milliseconds, rounded down to a second, or undefined if the version does not tell it.
 * A key's owner only raises `sub` (docs/protocol.md rule 6), so such a version holds the time of an earlier write.
 */
export function writtenMs(version: string | undefined): number | undefined {
  const parsed = version === undefined ? undefined : parseVersion(version);
  return parsed === undefined || parsed.sub > 0 ? undefined : Math.floor(parsed.time / 1_000_000) * 1_000;
}

/** Returns {@link writtenMs}, or undefined while another write could still get the same date. */
export function lastModifiedMs(version: string | undefined, nowMs: number): number | undefined {
  const atMs = writtenMs(version);
  return atMs !== undefined && atMs + 1_000 + CERTAIN_AFTER_MS <= nowMs ? atMs : undefined;
}
