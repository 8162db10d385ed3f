/**
 * Carries out rewrites of the key index while clients use it:
 *
 * 1. Publish the rewrite, and wait until every client writes to and scans both the old and the new segments.
 * 2. Copy the keys that have a value. A key that gets its value later is added by its writer.
 * 3. Publish the new segments in place of the old ones, and wait until no client uses the old ones.
 * 4. Drop the old partitions.
 *
 * The directory records the step and every step is idempotent, so any process can continue, even beside another one.
 */
import { FulcrumError } from '../../core/errors.js';
import { keyAfter } from '../../core/scan/key-range.js';
import { isReadFailure } from './failures.js';
import {
  bucketOf,
  isSameRewrite,
  findSegmentIndex,
  SCHEMA_1_SEGMENT_ID,
  withRewrite,
  withRewriteDone,
  type Directory,
  type SegmentRewrite,
  type Segment,
} from './index-directory.js';
import { ADD_ENTRY, DROP_PARTITION, DROP_SCHEMA_1_INDEX, UPGRADE_TO_SCHEMA_2, readEntries } from './index-tables.js';
import { FIRST_TOKEN, filterLiveKeys, liveKeysFrom } from './live-keys.js';
import type { MaintenanceSession } from './maintenance-session.js';

/**
 * How many lease periods to wait after a directory change. One period covers all acknowledged writes. Two more cover
 * the longest possible request, so that even a crashed client's write has arrived.
 */
const LEASES_TO_WAIT = 3;
const ENTRIES_PER_PAGE = 500;
const PARTITION_CONCURRENCY = 4;
/** Pages of the values table between two saves of the position. */
const CHECKPOINT_PAGES = 20;

/** Lists one partition of a segment in key order. */
export async function* listPartitionKeys(
  session: MaintenanceSession,
  id: string,
  bucket: number,
): AsyncGenerator<string[]> {
  for (let from = ''; ;) {
    const range = { from, to: '', reverse: false, limit: ENTRIES_PER_PAGE };
    const keys = await readEntries(session, { id, bucket }, range, 'ALL', 0);
    yield keys;
    if (keys.length < ENTRIES_PER_PAGE) return;
    from = keyAfter(keys.at(-1)!);
  }
}

/** Lists a partition's keys and stops silently at damage, so that a damaged index can still be rebuilt. */
async function* listReadableKeys(session: MaintenanceSession, { id, bucket }: Partition): AsyncGenerator<string[]> {
  try {
    yield* listPartitionKeys(session, id, bucket);
  } catch (error) {
    const isDamaged =
      error instanceof FulcrumError && (!error.retryable || error.code === 'TIMEOUT' || isReadFailure(error));
    if (!isDamaged) throw error;
  }
}

export function hasWorkLeft({ rewrites, retired }: Directory): boolean {
  return rewrites.length > 0 || retired.length > 0;
}

export class Rewriter {
  /** Entries read from old segments, and keys written to new ones from there or from the values table. */
  readonly counts = { read: 0, removed: 0, written: 0, rewritten: 0 };

  constructor(private readonly session: MaintenanceSession) {}

  /**
   * Publishes `planned`, waits once, and advances all unfinished work. Returns the rewrites that it completed, whose
   * old segments the next round drops.
   */
  async round(planned: readonly SegmentRewrite[] = []): Promise<readonly SegmentRewrite[]> {
    const { session } = this;
    const directory = await session.publish((current) => planned.reduce(withRewrite, current));
    if (!hasWorkLeft(directory)) return [];
    // Clients of a schema 1 keyspace read the directory only once the format has changed.
    if (directory.segments[0]!.id === SCHEMA_1_SEGMENT_ID) await session.all(UPGRADE_TO_SCHEMA_2);
    await this.#waitForClients(directory.leaseMs * LEASES_TO_WAIT);
    await this.#dropSegments(directory.retired);
    for (const rewrite of directory.rewrites) {
      const old = partitionsOf(directory.segments.filter(({ id }) => rewrite.old.includes(id)));
      if (rewrite.token === String(FIRST_TOKEN)) await this.#commitAccepted(old);
      if (rewrite.token === undefined) await this.#copyLiveKeys(old, rewrite.into);
      else await this.#indexValuesTable(rewrite, BigInt(rewrite.token));
      await session.publish((current) => withRewriteDone(current, rewrite));
      this.counts.rewritten += rewrite.old.length;
    }
    return directory.rewrites;
  }

  async #waitForClients(ms: number): Promise<void> {
    const { sleep, onProgress } = this.session.deps;
    for (let waited = 0; waited < ms; waited += 1_000) {
      onProgress({ phase: 'waiting for clients', done: waited / 1_000, total: Math.ceil(ms / 1_000), unit: 's' });
      await sleep(Math.min(1_000, ms - waited));
    }
  }

  async #dropSegments(retired: readonly Segment[]): Promise<void> {
    const { session } = this;
    if (retired.length === 0) return;
    if (retired.some(({ id }) => id === SCHEMA_1_SEGMENT_ID)) await session.all(DROP_SCHEMA_1_INDEX);
    const partitions = partitionsOf(retired.filter(({ id }) => id !== SCHEMA_1_SEGMENT_ID));
    await session.each(partitions, ({ id, bucket }) => session.all(DROP_PARTITION, [id, bucket]));
    const dropped = new Set(retired.map(({ id }) => id));
    await session.publish((current) => ({ ...current, retired: current.retired.filter(({ id }) => !dropped.has(id)) }));
  }

  /**
   * Commits the values that Paxos has accepted but not committed, by reading their keys at SERIAL. A scan of the values
   * table would miss those keys, so they are taken from the old index.
   */
  async #commitAccepted(old: readonly Partition[]): Promise<void> {
    const { session } = this;
    let done = 0;
    const readPartition = async (partition: Partition): Promise<void> => {
      for await (const keys of listReadableKeys(session, partition)) {
        await filterLiveKeys(session, keys);
        session.deps.onProgress({ phase: 'examining', done: (done += keys.length), unit: 'keys' });
      }
    };
    await session.each(old, readPartition, PARTITION_CONCURRENCY);
  }

  async #copyLiveKeys(old: readonly Partition[], into: readonly Segment[]): Promise<void> {
    const { session, counts } = this;
    const copyPartition = async ({ id, bucket }: Partition): Promise<void> => {
      for await (const keys of listPartitionKeys(session, id, bucket)) {
        const live = await filterLiveKeys(session, keys);
        await this.#write(into, live);
        counts.removed += keys.length - live.length;
        session.deps.onProgress({ phase: 'copying', done: (counts.read += keys.length), unit: 'keys' });
      }
    };
    await session.each(old, copyPartition, PARTITION_CONCURRENCY);
  }

  async #indexValuesTable(rewrite: SegmentRewrite, start: bigint): Promise<void> {
    const { session } = this;
    let pages = 0;
    for await (const { keys, next, done } of liveKeysFrom(session, start)) {
      await this.#write(rewrite.into, keys);
      session.deps.onProgress({ phase: 'indexing values', done: Math.floor(100 * done), total: 100, unit: '%' });
      if ((pages += 1) % CHECKPOINT_PAGES !== 0) continue;
      const advanced = (one: SegmentRewrite): SegmentRewrite =>
        isSameRewrite(one, rewrite) && BigInt(one.token!) < next ? { ...one, token: String(next) } : one;
      await session.publish((current) => ({ ...current, rewrites: current.rewrites.map(advanced) }));
    }
  }

  async #write(into: readonly Segment[], keys: readonly string[]): Promise<void> {
    const partitions = new Map<string, unknown[][]>();
    for (const key of keys) {
      const { id, buckets } = into[findSegmentIndex(into, key)]!;
      const bucket = bucketOf(key, buckets);
      const name = `${id}/${bucket}`;
      if (!partitions.has(name)) partitions.set(name, []);
      partitions.get(name)!.push([id, bucket, key]);
    }
    await this.session.batches(ADD_ENTRY, [...partitions.values()]);
    this.counts.written += keys.length;
  }
}

interface Partition {
  readonly id: string;
  readonly bucket: number;
}

function partitionsOf(segments: readonly Segment[]): Partition[] {
  return segments.flatMap(({ id, buckets }) => Array.from({ length: buckets }, (_, bucket) => ({ id, bucket })));
}
