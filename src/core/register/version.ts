/**
 * A version names one value of one key: the ballot that created it and its index in that ballot's batch.
 *
 * The node's name is left out because the 64-bit incarnation already tells processes apart. Versions are
 * compared for equality only; ordering by version is a bug (PROTOCOL.md, "What there is", and D2).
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

/** The opaque string that callers see, and hand back to compare-and-set: `mf0x3k1q2w.0.0.9f3a…`. */
export function formatVersion(version: Version): string {
  return `${formatTime(version.time)}.${formatSmall(version.sub)}.${formatSmall(version.index)}.${version.incarnation}`;
}

/** Texts of small numbers, since most subs and indexes are small. */
const SMALL = Array.from({ length: 1024 }, (_, value) => value.toString(36));

function formatSmall(value: number): string {
  return SMALL[value] ?? value.toString(36);
}

/** Five digits of base 36: a time of these decades has ten, and both its halves are small integers. */
const LOW = 36 ** 5;

function formatTime(time: Micros): string {
  const high = Math.floor(time / LOW);
  const low = (time - high * LOW) | 0;
  return high < LOW / 36 || high >= LOW ? time.toString(36) : fiveDigits(high) + fiveDigits(low);
}

/** Every answer has a version, and `toString` leaves JavaScript for a radix other than ten. */
function fiveDigits(n: number): string {
  return String.fromCharCode(digit(n / 36 ** 4), digit(n / 36 ** 3), digit(n / 36 ** 2), digit(n / 36), digit(n));
}

function digit(value: number): number {
  return '0123456789abcdefghijklmnopqrstuvwxyz'.charCodeAt((value | 0) % 36);
}

/** The version behind a string made by {@link formatVersion}; undefined for any other string. */
export function parseVersion(text: string): Version | undefined {
  const match = /^([0-9a-z]{1,11})\.([0-9a-z]{1,7})\.([0-9a-z]{1,4})\.([0-9a-f]{16})$/.exec(text);
  if (match === null) return undefined;
  const [, time, sub, index, incarnation] = match as unknown as [string, string, string, string, string];
  const version = { time: parseInt(time, 36), incarnation, sub: parseInt(sub, 36), index: parseInt(index, 36) };
  if (!isIncarnation(incarnation) || !Number.isSafeInteger(version.time)) return undefined;
  if (version.sub > 0xffff_ffff || version.index > VERSION_INDEX_MAX) return undefined;
  return formatVersion(version) === text ? version : undefined;
}
