/**
 * Builds a schema 2 key index from the values table. It does not need the index that it replaces, so it serves to
 * migrate from schema 1, to recover a damaged index, and to add an index to a keyspace without one.
 */
import { compareKeys } from '../../core/scan/key-range.js';
import {
  BUCKETS_DEFAULT,
  singleSegmentDirectory,
  SCHEMA_1_SEGMENT_ID,
  type Directory,
  type SegmentRewrite,
} from './index-directory.js';
import { boundariesOf, newSegments, targetKeysPerSegment } from './index-rewrite-plan.js';
import { hasWorkLeft, Rewriter } from './index-rewrite.js';
import { CREATE_DIRECTORY } from './index-tables.js';
import { FIRST_TOKEN, liveKeysFrom } from './live-keys.js';
import type { MaintenanceSession } from './maintenance-session.js';

const SAMPLE_KEYS_MIN = 2_000;
const SAMPLES_PER_SEGMENT = 32;

export interface IndexBuildResult {
  /** Keys that this run wrote to the index. */
  readonly indexed: number;
  readonly segments: number;
}

interface BuildOptions {
  /** The bucket count if the keyspace has schema 1, whose schema 2 tables must exist. */
  readonly oldBuckets: number | undefined;
  /** Build the index even if the keyspace already has schema 2. */
  readonly rebuild: boolean;
  readonly leaseMs?: number | undefined;
}

/** Continues an unfinished build, or starts one if the keyspace has schema 1 or `rebuild` is set. */
export async function buildIndex(session: MaintenanceSession, options: BuildOptions): Promise<IndexBuildResult> {
  const { oldBuckets, rebuild, leaseMs } = options;
  const rewriter = new Rewriter(session);
  if (oldBuckets !== undefined) {
    const old = singleSegmentDirectory(
      { id: SCHEMA_1_SEGMENT_ID, from: '', buckets: oldBuckets },
      await session.nowMs(),
      leaseMs,
    );
    const first = { ...old, buckets: BUCKETS_DEFAULT };
    await session.all(CREATE_DIRECTORY, [JSON.stringify({ ...first, rewrites: [await planBuild(session, first)] })]);
  }
  for (let isWanted = rebuild && oldBuckets === undefined; ;) {
    const { directory } = await session.directory();
    if (directory.rewrites.some(({ token }) => token !== undefined)) isWanted = false;
    if (hasWorkLeft(directory)) await rewriter.round();
    else if (isWanted) {
      // A sweep may take one of the segments first. The rewrite is then not published, and is planned again.
      const planned = await planBuild(session, directory);
      isWanted = !(await rewriter.round([planned])).some(({ token }) => token !== undefined);
    } else
      return { indexed: rewriter.counts.written, segments: directory.segments.filter((one) => one.buckets > 0).length };
  }
}

/** Chooses the segments from the start of the token ring, which is a uniform sample of the keys. */
async function planBuild(session: MaintenanceSession, { segments, buckets }: Directory): Promise<SegmentRewrite> {
  const { random, onProgress, partitionKeysMax } = session.deps;
  const sizing = { buckets, partitionKeysMax };
  const sample = new Set<string>();
  let live = 0;
  for await (const { keys, done } of liveKeysFrom(session, FIRST_TOKEN)) {
    for (const key of keys) sample.add(key);
    live = sample.size / done;
    onProgress({ phase: 'examining', done: sample.size, unit: 'keys' });
    if (sample.size >= Math.max(SAMPLE_KEYS_MIN, (SAMPLES_PER_SEGMENT * live) / targetKeysPerSegment(sizing))) break;
  }
  const into = newSegments(['', ...boundariesOf([...sample].sort(compareKeys), live, sizing)], buckets, random);
  return { old: segments.map(({ id }) => id), into, token: String(FIRST_TOKEN) };
}
