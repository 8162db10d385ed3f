/** Sweeps the key index: samples every segment, and rewrites those that are too large, too small or stale. */
import { compareKeys } from '../../core/scan/key-range.js';
import { NO_INDEX, SCHEMA_1_SEGMENT_ID, type Segment } from './index-directory.js';
import { boundariesOf, planRewrites, type SegmentSizing, type SegmentEstimate } from './index-rewrite-plan.js';
import { listPartitionKeys, hasWorkLeft, Rewriter } from './index-rewrite.js';
import { filterCommittedKeys } from './live-keys.js';
import { groupsOf, type MaintenanceSession } from './maintenance-session.js';

/** A segment's sample has between this many keys and twice as many, unless the segment is smaller. */
const SAMPLE_KEYS_MIN = 512;
/** Rewrites in progress at once. Clients write each new key twice in their ranges. */
const REWRITE_CONCURRENCY = 64;

export interface SweepResult {
  /** Entries in the index before the sweep. It is an estimate, except in small segments. */
  readonly examined: number;
  readonly removed: number;
  /** The number of segments that were rewritten, and the number that the index has now. */
  readonly rewritten: number;
  readonly segments: number;
}

/** @param buckets - a new bucket count for all segments */
export async function sweepSegments(session: MaintenanceSession, buckets?: number): Promise<SweepResult> {
  const { random, onProgress, partitionKeysMax } = session.deps;
  const rewriter = new Rewriter(session);
  if (hasWorkLeft((await session.directory()).directory)) await rewriter.round();
  const directory = await session.publish((current) => ({ ...current, buckets: buckets ?? current.buckets }));
  const sizing = { buckets: directory.buckets, partitionKeysMax };
  const surveys: SegmentEstimate[] = [];
  let examined = rewriter.counts.removed;
  for (const segment of directory.segments.filter(isSchema2Segment)) {
    surveys.push(await sampleSegment(session, segment, sizing));
    onProgress({ phase: 'examining', done: (examined += surveys.at(-1)!.entries), unit: 'keys' });
  }
  for (const planned of groupsOf(planRewrites(surveys, sizing, random), REWRITE_CONCURRENCY))
    await rewriter.round(planned);
  await rewriter.round();
  const sweptAtMs = await session.nowMs();
  const { segments } = await session.publish((current) => ({ ...current, sweptAtMs }));
  const { read, removed, rewritten } = rewriter.counts;
  return { examined: Math.max(examined, read), removed, rewritten, segments: segments.filter(isSchema2Segment).length };
}

function isSchema2Segment({ id }: Segment): boolean {
  return id !== NO_INDEX.id && id !== SCHEMA_1_SEGMENT_ID;
}

/**
 * Estimates a segment's size and its number of live keys. Keys are hashed into buckets, so reading one bucket is enough
 * unless the segment is small.
 */
async function sampleSegment(
  session: MaintenanceSession,
  segment: Segment,
  sizing: SegmentSizing,
): Promise<SegmentEstimate> {
  let sample: string[] = [];
  let [seen, stride, bucket] = [0, 1, 0];
  for (; bucket < segment.buckets && seen < SAMPLE_KEYS_MIN; bucket += 1) {
    for await (const keys of listPartitionKeys(session, segment.id, bucket)) {
      for (const key of keys) if (seen++ % stride === 0) sample.push(key);
      if (sample.length < 2 * SAMPLE_KEYS_MIN) continue;
      sample = sample.filter((_, at) => at % 2 === 0);
      stride *= 2;
    }
  }
  const entries = Math.round((seen * segment.buckets) / bucket);
  const found = (await filterCommittedKeys(session, sample)).sort(compareKeys);
  const live = entries === 0 ? 0 : (entries * found.length) / sample.length;
  return { segment, entries, live, boundaries: boundariesOf(found, live, sizing) };
}
