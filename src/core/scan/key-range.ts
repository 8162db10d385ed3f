/** Key ranges in UTF-8 byte order, and the pages in which a node lists them. */
import type { Ballot } from '../register/ballot.js';
import { idempotencyRecordKey, RESERVED_PREFIX } from '../idempotency/idempotency-record.js';
import { KEY_BYTES_MAX } from '../defaults.js';
import { utf8Length } from '../limits/key-value-limits.js';

/** The half-open range [`from`, `to`). An empty string means unbounded. */
export interface KeyRange {
  readonly from: string;
  readonly to: string;
  /** True for descending order. */
  readonly reverse: boolean;
}

/** A tombstone of a key, as one replica holds it. */
export interface DeletedKey {
  readonly key: string;
  readonly accepted: Ballot;
}

/** One page of a replica's keys, in scan order. */
export interface KeyPage {
  /** Keys that have a value. The index of an external back end also lists deleted keys here. */
  readonly keys: readonly string[];
  readonly deleted: readonly DeletedKey[];
  /** The last key examined, with or without a value; null at the end of the range. */
  readonly through: string | null;
}

export const NO_KEYS: KeyPage = { keys: [], deleted: [], through: null };

/** The lowest key outside the reserved key space. */
const FIRST_KEY = String.fromCharCode(RESERVED_PREFIX.charCodeAt(0) + 1);
const LAST_CODE_POINT = 0x10_ffff;

export const IDEMPOTENCY_RECORDS: KeyRange = {
  from: idempotencyRecordKey(''),
  to: endOfPrefix(idempotencyRecordKey('')),
  reverse: false,
};

/** Returns the immediate successor of a key in sort order. */
export function keyAfter(key: string): string {
  return `${key}\u0000`;
}

/** Returns the exclusive upper bound of the keys with this prefix, or '' if there is none. */
export function endOfPrefix(prefix: string): string {
  let end = prefix.length;
  while (prefix.codePointAt(end - 2) === LAST_CODE_POINT) end -= 2;
  if (end === 0) return '';
  const lastAt = (prefix.codePointAt(end - 2) ?? 0) > 0xffff ? end - 2 : end - 1;
  const next = prefix.codePointAt(lastAt)! + 1;
  // Skip the surrogate range, which contains no valid characters.
  return prefix.slice(0, lastAt) + String.fromCodePoint(next === 0xd800 ? 0xe000 : next);
}

/** Returns the intersection of two ranges, with the direction of the first. */
export function intersectRanges(range: KeyRange, other: { readonly from: string; readonly to: string }): KeyRange {
  const from = compareKeys(range.from, other.from) < 0 ? other.from : range.from;
  return { from, to: lowerEnd(range.to, other.to), reverse: range.reverse };
}

/** Returns the part of a range that remains after the key `through`, which may lie outside it. */
export function rangeAfterKey(range: KeyRange, through: string): KeyRange {
  return intersectRanges(range, range.reverse ? { from: '', to: through } : { from: keyAfter(through), to: '' });
}

/** Returns the part of a range up to and including the key `through`, in scan order. */
export function rangeThroughKey(range: KeyRange, through: string): KeyRange {
  return range.reverse ? { ...range, from: through } : { ...range, to: keyAfter(through) };
}

/** Removes the reserved key space from a range. Returns undefined if the result is empty. */
export function publicRange(range: KeyRange): KeyRange | undefined {
  const open = intersectRanges(range, { from: FIRST_KEY, to: '' });
  return open.to !== '' && compareKeys(open.from, open.to) >= 0 ? undefined : open;
}

export function hasOnlyIdempotencyRecords({ from, to }: KeyRange): boolean {
  return isInRange(from, IDEMPOTENCY_RECORDS) && compareEnds(to, IDEMPOTENCY_RECORDS.to) <= 0;
}

/** Returns the part of a range that nodes may list for each other. Clients get only the {@link publicRange}. */
export function listableRange(range: KeyRange): KeyRange | undefined {
  return hasOnlyIdempotencyRecords(range) ? range : publicRange(range);
}

export function isInRange(key: string, { from, to }: { readonly from: string; readonly to: string }): boolean {
  return compareKeys(from, key) <= 0 && (to === '' || compareKeys(key, to) < 0);
}

/** Compares two keys in the order of a range. */
export function compareInScanOrder({ reverse }: { readonly reverse?: boolean }, a: string, b: string): number {
  return reverse ? compareKeys(b, a) : compareKeys(a, b);
}

/** Returns an error message if a range bound is invalid. */
export function boundProblem(name: string, bound: unknown): string | undefined {
  if (typeof bound !== 'string') return `${name} must be a string, not ${typeof bound}`;
  if (!bound.isWellFormed()) return `${name} must be valid Unicode: this one holds half of a surrogate pair`;
  // Allow one extra byte, because the successor of the longest key is a valid bound.
  const bytes = utf8Length(bound);
  return bytes > KEY_BYTES_MAX + 1
    ? `${name} is at most ${KEY_BYTES_MAX} bytes of UTF-8; this one is ${bytes}`
    : undefined;
}

export function rangeProblem(range: KeyRange): string | undefined {
  return boundProblem('from', range.from) ?? boundProblem('to', range.to);
}

/** Compares two upper bounds; '' means unbounded. */
export function compareEnds(a: string, b: string): number {
  return a === '' || b === '' ? Number(a === '') - Number(b === '') : compareKeys(a, b);
}

/** Returns the lower of two upper bounds; '' means unbounded. */
function lowerEnd(a: string, b: string): string {
  return compareEnds(a, b) < 0 ? a : b;
}

/** Compares keys in UTF-8 byte order, as stores do. JavaScript's string order differs for surrogate pairs. */
export function compareKeys(a: string, b: string): number {
  const length = Math.min(a.length, b.length);
  for (let i = 0; i < length; i += 1) {
    const unitOfA = a.charCodeAt(i);
    const unitOfB = b.charCodeAt(i);
    if (unitOfA !== unitOfB) return codeUnitSortRank(unitOfA) - codeUnitSortRank(unitOfB);
  }
  return a.length - b.length;
}

/** Sorts surrogates last, since they encode the code points above U+FFFF. */
function codeUnitSortRank(unit: number): number {
  return unit >= 0xd800 && unit <= 0xdfff ? unit + 0x1_0000 : unit;
}
