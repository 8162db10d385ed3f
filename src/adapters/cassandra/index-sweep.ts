/** Sweeps a schema 2 key index: samples every segment, and rewrites those that are too large, too small or stale. */
import { compareKeys } from '../../core/scan/key-range.js';
import { NO_INDEX, SCHEMA_1, type Segment } from './index-directory.js';
import { boundariesOf, planRewrites, type Sizing, type Survey } from './index-plan.js';
import { entriesOf, hasWorkLeft, Rewriter } from './index-rewrite.js';
import { committedAmong } from './live-keys.js';
import { groupsOf, type MaintenanceSession } from './maintenance-session.js';

/** A segment's sample has between this many keys and twice as many, unless the segment is smaller. */
const SAMPLE_MIN = 512;
/** Rewrites in progress at once. Clients write each new key twice in their ranges. */
const REWRITE_CONCURRENCY = 64;

export interface Swept {
  /** Entries in the index before the sweep. For schema 2 it is an estimate, except in small segments. */
  readonly examined: number;
  readonly removed: number;
  /** Schema 2: the number of segments that were rewritten, and the number that the index has now. */
  readonly rewritten?: number;
  readonly segments?: number;
}

/** @param buckets - a new bucket count for all segments */
export async function sweepSegments(session: MaintenanceSession, buckets?: number): Promise<Swept> {
  const { random, onProgress, partitionKeysMax } = session.deps;
  const rewriter = new Rewriter(session);
  if (hasWorkLeft((await session.directory()).directory)) await rewriter.round();
  const directory = await session.publish((current) => ({ ...current, buckets: buckets ?? current.buckets }));
  const sizing = { buckets: directory.buckets, partitionKeysMax };
  const surveys: Survey[] = [];
  let examined = rewriter.counts.removed;
  for (const segment of directory.segments.filter(isStored)) {
    surveys.push(await survey(session, segment, sizing));
    onProgress({ phase: 'examining', done: (examined += surveys.at(-1)!.entries), unit: 'keys' });
  }
  for (const planned of groupsOf(planRewrites(surveys, sizing, random), REWRITE_CONCURRENCY))
    await rewriter.round(planned);
  await rewriter.round();
  const sweptAtMs = await session.nowMs();
  const { segments } = await session.publish((current) => ({ ...current, sweptAtMs }));
  const { read, removed, rewritten } = rewriter.counts;
  return { examined: Math.max(examined, read), removed, rewritten, segments: segments.filter(isStored).length };
}

function isStored({ id }: Segment): boolean {
  return id !== NO_INDEX.id && id !== SCHEMA_1;
}

/** Each bucket is a uniform sample of its segment, so one is enough unless the segment is small. */
async function survey(session: MaintenanceSession, segment: Segment, sizing: Sizing): Promise<Survey> {
  let sample: string[] = [];
  let [seen, stride, bucket] = [0, 1, 0];
  for (; bucket < segment.buckets && seen < SAMPLE_MIN; bucket += 1) {
    for await (const keys of entriesOf(session, segment.id, bucket)) {
      for (const key of keys) if (seen++ % stride === 0) sample.push(key);
      if (sample.length < 2 * SAMPLE_MIN) continue;
      sample = sample.filter((_, at) => at % 2 === 0);
      stride *= 2;
    }
  }
  const entries = Math.round((seen * segment.buckets) / bucket);
  const found = (await committedAmong(session, sample)).sort(compareKeys);
  const live = entries === 0 ? 0 : (entries * found.length) / sample.length;
  return { segment, entries, live, boundaries: boundariesOf(found, live, sizing) };
}
