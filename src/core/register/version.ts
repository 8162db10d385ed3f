/**
 * A version identifies one value of a key: the ballot that created it and its index in that ballot's batch.
 *
 * The node id is omitted because the incarnation already identifies the process. Compare versions for equality only:
 * ordering by version breaks linearizability (docs/protocol.md scenario D2).
 */
import { isIncarnation, type Ballot, type Micros } from './ballot.js';

export interface Version {
  readonly time: Micros;
  readonly incarnation: string;
  readonly sub: number;
  readonly index: number;
}

export const NO_VERSION: Version = Object.freeze({ time: 0, incarnation: '0000000000000000', sub: 0, index: 0 });
export const VERSION_INDEX_MAX = 0xffff;

export function versionOf(ballot: Ballot, index: number): Version {
  return { time: ballot.time, incarnation: ballot.incarnation, sub: ballot.sub, index };
}

export function sameVersion(a: Version, b: Version): boolean {
  return a.time === b.time && a.sub === b.sub && a.index === b.index && a.incarnation === b.incarnation;
}

/** Formats the opaque string that callers pass to compare-and-set, such as `mf0x3k1q2w.0.0.9f3a…`. */
export function formatVersion(version: Version): string {
  return `${formatTime(version.time)}.${formatBase36(version.sub)}.${formatBase36(version.index)}.${version.incarnation}`;
}

/** Precomputed base-36 strings, since `sub` and `index` are usually small. */
const SMALL_BASE36_STRINGS = Array.from({ length: 1024 }, (_, value) => value.toString(36));

function formatBase36(value: number): string {
  return SMALL_BASE36_STRINGS[value] ?? value.toString(36);
}

/** Current timestamps have ten base-36 digits. Splitting them in half keeps the arithmetic in small integers. */
const FIVE_DIGIT_RANGE = 36 ** 5;

function formatTime(time: Micros): string {
  const high = Math.floor(time / FIVE_DIGIT_RANGE);
  const low = (time - high * FIVE_DIGIT_RANGE) | 0;
  return high < FIVE_DIGIT_RANGE / 36 || high >= FIVE_DIGIT_RANGE
    ? time.toString(36)
    : fiveDigits(high) + fiveDigits(low);
}

/** Formats five base-36 digits. This runs for every reply, and `toString(36)` needs a slow call into the V8 runtime. */
function fiveDigits(n: number): string {
  return String.fromCharCode(
    base36DigitCode(n / 36 ** 4),
    base36DigitCode(n / 36 ** 3),
    base36DigitCode(n / 36 ** 2),
    base36DigitCode(n / 36),
    base36DigitCode(n),
  );
}

function base36DigitCode(value: number): number {
  return '0123456789abcdefghijklmnopqrstuvwxyz'.charCodeAt((value | 0) % 36);
}

/** Parses the output of {@link formatVersion}. Returns undefined for any other string. */
export function parseVersion(text: string): Version | undefined {
  const match = /^([0-9a-z]{1,11})\.([0-9a-z]{1,7})\.([0-9a-z]{1,4})\.([0-9a-f]{16})$/.exec(text);
  if (match === null) return undefined;
  const [, time, sub, index, incarnation] = match as unknown as [string, string, string, string, string];
  const version = { time: parseInt(time, 36), incarnation, sub: parseInt(sub, 36), index: parseInt(index, 36) };
  if (!isIncarnation(incarnation) || !Number.isSafeInteger(version.time)) return undefined;
  if (version.sub > 0xffff_ffff || version.index > VERSION_INDEX_MAX) return undefined;
  return formatVersion(version) === text ? version : undefined;
}
