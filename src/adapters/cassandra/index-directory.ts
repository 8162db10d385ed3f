/**
 * The layout of the key index: a list of key-range segments, and the rewrites that are replacing some of them.
 *
 * No entry is ever deleted from a segment. Maintenance copies the live keys to new segments and drops the old ones
 * whole, so scans read no tombstones. A segment ID is never reused.
 */
import { hashText } from '../../core/util/hash.js';
import { compareEnds, compareKeys, intersectRanges, type KeyRange } from '../../core/scan/key-range.js';

/** The keys from `from` up to the next segment's `from`, hashed into `buckets` partitions. */
export interface Segment {
  readonly id: string;
  readonly from: string;
  readonly buckets: number;
}

/** Replaces adjacent segments with new ones that cover the same range. Once published, it is never cancelled. */
export interface SegmentRewrite {
  readonly old: readonly string[];
  readonly into: readonly Segment[];
  /** Set if the keys come from the values table, not from `old`: the token at which the copy continues. */
  readonly token?: string;
}

/** Stored as JSON in one row, so that every change is atomic. */
export interface Directory {
  /** How long a client may use the directory after reading it. */
  readonly leaseMs: number;
  /** The bucket count for new segments. */
  readonly buckets: number;
  /** Server time of the last complete sweep, or of the index's creation. */
  readonly sweptAtMs: number;
  /** In key order. The first starts at ''. */
  readonly segments: readonly Segment[];
  readonly rewrites: readonly SegmentRewrite[];
  /** Replaced segments whose partitions are not dropped yet. */
  readonly retired: readonly Segment[];
}

export const LEASE_MS = 15_000;
export const BUCKETS_DEFAULT = 8;
/** A sweep splits a segment whose partitions have more entries than this. */
export const PARTITION_KEYS_MAX = 50_000;

/** The ID of the segment that stands for the schema 1 table `fulcrum_keys`. */
export const SCHEMA_1_SEGMENT_ID = 'schema-1';
/** The only segment of a keyspace without an index. */
export const NO_INDEX: Segment = { id: 'none', from: '', buckets: 0 };

export function singleSegmentDirectory(only: Segment, sweptAtMs: number, leaseMs = LEASE_MS): Directory {
  const buckets = only.buckets || BUCKETS_DEFAULT;
  return { leaseMs, buckets, sweptAtMs, segments: [only], rewrites: [], retired: [] };
}

export function bucketOf(key: string, buckets: number): number {
  return hashText(key) % buckets;
}

/** Returns the position of the last segment that starts at or before `key`. */
export function findSegmentIndex(segments: readonly Segment[], key: string): number {
  let [low, high] = [0, segments.length - 1];
  while (low < high) {
    const middle = Math.ceil((low + high) / 2);
    if (compareKeys(segments[middle]!.from, key) <= 0) low = middle;
    else high = middle - 1;
  }
  return low;
}

function rewriteOf({ rewrites }: Directory, { id }: Segment): SegmentRewrite | undefined {
  return rewrites.find(({ old }) => old.includes(id));
}

/** Returns the segments that must list a key: during a rewrite, the old and the new one. */
export function segmentsFor(directory: Directory, key: string): Segment[] {
  const current = directory.segments[findSegmentIndex(directory.segments, key)]!;
  const into = rewriteOf(directory, current)?.into;
  const all = into === undefined ? [current] : [current, into[findSegmentIndex(into, key)]!];
  return all.filter(({ id }) => id !== NO_INDEX.id);
}

/** A part of a scan's range, and the segments whose union lists its keys. */
export interface Subrange {
  readonly range: KeyRange;
  readonly segments: readonly Segment[];
}

/**
 * Returns the first part of a range, in scan order, that crosses no segment boundary. During a rewrite a scan also
 * reads the new segment, because a client with a newer directory may already write only there.
 */
export function firstSubrange(directory: Directory, range: KeyRange): Subrange {
  const current = firstSegmentInRange(directory.segments, range);
  const into = rewriteOf(directory, current.segment)?.into;
  if (into === undefined) return { range: current.range, segments: [current.segment] };
  const next = firstSegmentInRange(into, current.range);
  return { range: next.range, segments: [current.segment, next.segment] };
}

function firstSegmentInRange(segments: readonly Segment[], range: KeyRange): { segment: Segment; range: KeyRange } {
  let at = findSegmentIndex(segments, range.reverse ? range.to : range.from);
  if (range.reverse && range.to === '') at = segments.length - 1;
  else if (range.reverse && compareEnds(segments[at]!.from, range.to) === 0) at -= 1;
  const segment = segments[at]!;
  return { segment, range: intersectRanges(range, { from: segment.from, to: segments[at + 1]?.from ?? '' }) };
}

/** Adds a rewrite, unless another process has already taken one of its old segments. */
export function withRewrite(directory: Directory, rewrite: SegmentRewrite): Directory {
  const old = directory.segments.filter(({ id }) => rewrite.old.includes(id));
  if (old.length < rewrite.old.length || old.some((one) => rewriteOf(directory, one) !== undefined)) return directory;
  return { ...directory, rewrites: [...directory.rewrites, rewrite] };
}

export function isSameRewrite(a: SegmentRewrite, b: SegmentRewrite): boolean {
  return a.into[0]!.id === b.into[0]!.id;
}

/** Replaces a rewrite's old segments with its new ones, unless another process has already done so. */
export function withRewriteDone(directory: Directory, rewrite: SegmentRewrite): Directory {
  const { segments, rewrites, retired } = directory;
  if (!rewrites.some((one) => isSameRewrite(one, rewrite))) return directory;
  const first = segments.findIndex(({ id }) => id === rewrite.old[0]);
  const end = first + rewrite.old.length;
  return {
    ...directory,
    segments: [...segments.slice(0, first), ...rewrite.into, ...segments.slice(end)],
    rewrites: rewrites.filter((one) => !isSameRewrite(one, rewrite)),
    retired: [...retired, ...segments.slice(first, end)],
  };
}
