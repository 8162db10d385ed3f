/** Decides from samples which segments of the key index to split, merge or compact. */
import type { Random } from '../../ports/random.js';
import type { SegmentRewrite, Segment } from './index-directory.js';

/** A segment is compacted once this fraction of its entries has no value. */
const DEAD_SHARE_MAX = 0.2;

export interface SegmentEstimate {
  readonly segment: Segment;
  /** The estimated number of entries, and of those that have a value. */
  readonly entries: number;
  readonly live: number;
  /** Keys that divide the live keys into segments of the target size. Empty if one segment is enough. */
  readonly boundaries: readonly string[];
}

export interface SegmentSizing {
  readonly buckets: number;
  readonly partitionKeysMax: number;
}

/** New segments are filled to half of the limit, which leaves them room to grow. */
export function targetKeysPerSegment({ buckets, partitionKeysMax }: SegmentSizing): number {
  return (buckets * partitionKeysMax) / 2;
}

/** Returns the boundaries that divide about `live` keys evenly, given a sorted sample of distinct keys. */
export function boundariesOf(sample: readonly string[], live: number, sizing: SegmentSizing): string[] {
  const pieces = Math.min(Math.ceil(live / targetKeysPerSegment(sizing)), sample.length);
  return Array.from({ length: Math.max(0, pieces - 1) }, (_, piece) => {
    const at = Math.floor(((piece + 1) * sample.length) / pieces);
    return shortestSeparatorKey(sample[at - 1]!, sample[at]!);
  });
}

/** Returns the shortest prefix of `high` that sorts after `low`, which keeps the directory small. */
function shortestSeparatorKey(low: string, high: string): string {
  const [below, above] = [Array.from(low), Array.from(high)];
  return above.slice(0, above.findIndex((character, at) => character !== below[at]) + 1).join('');
}

export function newSegments(starts: readonly string[], buckets: number, random: Random): Segment[] {
  return starts.map((from) => ({ id: random.hex64(), from, buckets }));
}

/** Plans the rewrites for surveys of adjacent segments in key order. */
export function planRewrites(
  surveys: readonly SegmentEstimate[],
  sizing: SegmentSizing,
  random: Random,
): SegmentRewrite[] {
  const target = targetKeysPerSegment(sizing);
  const groups: { readonly members: SegmentEstimate[]; live: number }[] = [];
  for (const survey of surveys) {
    const last = groups.at(-1);
    // Merging only up to half of the target size keeps a merge from undoing a split.
    if (last !== undefined && last.live + survey.live <= target / 2) {
      last.members.push(survey);
      last.live += survey.live;
    } else groups.push({ members: [survey], live: survey.live });
  }
  return groups.flatMap(({ members }) => {
    const { segment, entries, live, boundaries } = members[0]!;
    const hasTooManyDead = entries > 0 && entries - live >= DEAD_SHARE_MAX * entries;
    if (members.length === 1 && entries <= 2 * target && !hasTooManyDead && segment.buckets === sizing.buckets)
      return [];
    const into = newSegments([segment.from, ...boundaries], sizing.buckets, random);
    return [{ old: members.map((one) => one.segment.id), into }];
  });
}
