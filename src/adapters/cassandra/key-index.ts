/**
 * The client's side of the ordered key index. A key is indexed before its value is written: a scan can skip an entry
 * without a value, but would never find a value without an entry.
 */
import { FulcrumError, invalidArgument, quoteThrown } from '../../core/errors.js';
import type { Level } from '../../core/level.js';
import * as refusals from '../../core/requests/refusals.js';
import type { ListReply, ListRequest, MutateRequest, Reply } from '../../core/requests/request.js';
import { compareInScanOrder, publicRange, type KeyRange } from '../../core/scan/key-range.js';
import type { Clock } from '../../ports/clock.js';
import type { CqlSession } from './cql.js';
import {
  bucketOf,
  firstSubrange,
  NO_INDEX,
  PARTITION_KEYS_MAX,
  SCHEMA_1_SEGMENT_ID,
  segmentsFor,
  type Directory,
  type Segment,
  type Subrange,
} from './index-directory.js';
import { DirectoryLease } from './index-lease.js';
import { ADD_ENTRY, readEntries } from './index-tables.js';
import { ADD_SCHEMA_1_ENTRY } from './schema.js';
import type { ServerClock } from './server-clock.js';

/** How long a client assumes that a key it indexed is still in the index. Release 0.6.0's schema 1 sweep relies on it. */
export const INDEX_CACHE_TTL_MS = 600_000;
/** Capacity of the cache of recently indexed keys. */
const CACHED_KEYS_MAX = 100_000;
/**
 * Extra keys that a scan fetches from each index partition. Keys are spread unevenly, and a page of results ends as
 * soon as one partition's keys run out.
 */
const EXTRA_KEYS_PER_PARTITION = 4;
/** A writing client warns if the last sweep is older than this, and repeats the warning at the same interval. */
const SWEEP_OVERDUE_MS = 24 * 3_600_000;

const LEVEL_RANKS: Readonly<Record<Level, number>> = { ONE: 1, QUORUM: 2, ALL: 3 };

interface KeyIndexDeps {
  readonly cql: CqlSession;
  readonly clock: Clock;
  readonly time: Pick<ServerClock, 'now'>;
  /** The bucket count of a schema 1 keyspace; undefined for schema 2. */
  readonly buckets: number | undefined;
  readonly warn?: (message: string) => void;
}

interface CachedIndexEntry {
  readonly segments: readonly Segment[];
  readonly rank: number;
  readonly atMs: number;
}

export class KeyIndex {
  readonly #recentlyIndexed = new Map<string, CachedIndexEntry>();
  readonly #lease: DirectoryLease;
  /** Entries that this client has added since the sweep at `sweptAtMs`. */
  #addedSinceSweep = { sweptAtMs: 0, count: 0 };
  #warnedAtMs = -Infinity;

  constructor(private readonly deps: KeyIndexDeps) {
    this.#lease = new DirectoryLease(deps.cql, deps.clock, deps.buckets);
  }

  /** Adds a key to the index. Await this before writing the key's value at the same level. */
  add(key: string, level: Level, timeoutMs: number): Promise<void> {
    return this.#runUnderLease(timeoutMs, (directory, leftMs) => this.#insert(directory, key, level, leftMs()));
  }

  /**
   * Runs a write and makes sure that its key is still indexed before it is acknowledged. If the write was delayed, a
   * rewrite may have found no value and left the key out. Normally the cache answers this without a statement.
   */
  async confirmed(request: MutateRequest, level: Level, write: () => Promise<Reply>): Promise<Reply> {
    const { clock } = this.deps;
    const endMs = clock.monotonicMs() + request.timeoutMs;
    const reply = await write();
    if (reply.kind !== 'mutated' || request.operation.mutation.kind === 'delete') return reply;
    try {
      await this.add(request.key, level, endMs - clock.monotonicMs());
      return reply;
    } catch (error) {
      return refusals.outcomeUnknown(`the key could not be confirmed in the key index (${quoteThrown(error)})`);
    }
  }

  /** Returns one page of a key scan. It queries segments in scan order until one has a key in the range. */
  async page({ level = 'QUORUM', limit, timeoutMs, ...asked }: ListRequest): Promise<ListReply> {
    const fullRange = publicRange(asked);
    if (fullRange === undefined) return { kind: 'keys', keys: [], deleted: [], through: null };
    return this.#runUnderLease(timeoutMs, async (directory, leftMs) => {
      if (directory.segments[0]!.id === NO_INDEX.id) throw missingIndexError(directory);
      for (let range = fullRange; ;) {
        const subrange = firstSubrange(directory, range);
        const { keys, through } = await this.#read(subrange, limit, level, leftMs());
        const rest = remainingRange(range, subrange.range);
        if (keys.length > 0 || rest === undefined) {
          const end = through ?? (rest === undefined ? null : keys.at(-1)!);
          return { kind: 'keys', keys, deleted: [], through: end };
        }
        range = rest;
      }
    });
  }

  /** Runs `work`, and repeats it if the directory may have changed without the client knowing. */
  async #runUnderLease<T>(
    timeoutMs: number,
    work: (directory: Directory, leftMs: () => number) => Promise<T>,
  ): Promise<T> {
    const { clock } = this.deps;
    const endMs = clock.monotonicMs() + timeoutMs;
    const leftMs = (): number => Math.max(1, endMs - clock.monotonicMs());
    for (let lease = await this.#lease.current(leftMs()); ;) {
      const result = await work(lease.directory, leftMs);
      if (this.#lease.isValid(lease)) return result;
      const next = await this.#lease.current(leftMs());
      if (next.revision === lease.revision && this.#lease.isValid(next)) return result;
      if (clock.monotonicMs() >= endMs)
        throw new FulcrumError(refusals.timeout('the key index directory could not be read in time').error);
      lease = next;
    }
  }

  async #insert(directory: Directory, key: string, level: Level, timeoutMs: number): Promise<void> {
    const { cql, clock, time } = this.deps;
    const [rank, atMs] = [LEVEL_RANKS[level], clock.monotonicMs()];
    const known = this.#recentlyIndexed.get(key);
    const have =
      known !== undefined && known.rank >= rank && atMs - known.atMs < INDEX_CACHE_TTL_MS ? known.segments : [];
    const segments = segmentsFor(directory, key);
    if (segments.every(({ id }) => have.some((one) => one.id === id))) return;
    await Promise.all(
      segments.map(({ id, buckets }) =>
        id === SCHEMA_1_SEGMENT_ID
          ? cql.run(ADD_SCHEMA_1_ENTRY, [bucketOf(key, buckets), key, BigInt(time.now())], level, timeoutMs)
          : cql.run(ADD_ENTRY, [id, bucketOf(key, buckets), key], level, timeoutMs),
      ),
    );
    this.#recentlyIndexed.delete(key);
    if (this.#recentlyIndexed.size >= CACHED_KEYS_MAX)
      this.#recentlyIndexed.delete(this.#recentlyIndexed.keys().next().value!);
    this.#recentlyIndexed.set(key, { segments, rank, atMs });
    this.#warnIfOverdue(directory);
  }

  #warnIfOverdue({ sweptAtMs, buckets, segments }: Directory): void {
    const { time, warn = emitWarning } = this.deps;
    if (segments[0]!.id === SCHEMA_1_SEGMENT_ID) return;
    if (this.#addedSinceSweep.sweptAtMs !== sweptAtMs) this.#addedSinceSweep = { sweptAtMs, count: 0 };
    this.#addedSinceSweep.count += 1;
    const nowMs = time.now() / 1_000;
    const isOverdue =
      nowMs - sweptAtMs > SWEEP_OVERDUE_MS || this.#addedSinceSweep.count > 2 * PARTITION_KEYS_MAX * buckets;
    if (!isOverdue || nowMs - this.#warnedAtMs < SWEEP_OVERDUE_MS) return;
    this.#warnedAtMs = nowMs;
    warn(
      `The Cassandra key index has not been swept since ${new Date(sweptAtMs).toISOString()}. No data is at risk, but its ` +
        'partitions grow and scans slow down until it is. Keep "fulcrum cassandra sweep URL --every 600" running',
    );
  }

  /**
   * Reads a subrange from all its index partitions and merges the keys. The result ends at the last key that every
   * partition's results cover.
   */
  async #read(
    { range, segments }: Subrange,
    limit: number,
    level: Level,
    timeoutMs: number,
  ): Promise<{ keys: string[]; through: string | null }> {
    let through: string | null = null;
    const parts = await Promise.all(
      segments.flatMap(({ id, buckets }) => {
        const share = Math.ceil((2 * limit) / buckets) + EXTRA_KEYS_PER_PARTITION;
        return Array.from({ length: buckets }, async (_, bucket) => {
          const keys = await readEntries(this.deps.cql, { id, bucket }, { ...range, limit: share }, level, timeoutMs);
          const last = keys[share - 1];
          if (last !== undefined && (through === null || compareInScanOrder(range, last, through) < 0)) through = last;
          return keys;
        });
      }),
    );
    const keys = [...new Set(parts.flat())].filter(
      (key) => through === null || compareInScanOrder(range, key, through) <= 0,
    );
    return { keys: keys.sort((a, b) => compareInScanOrder(range, a, b)), through };
  }
}

function emitWarning(message: string): void {
  process.emitWarning(message, { code: 'FULCRUM_SWEEP_OVERDUE' });
}

/** Returns what remains of `range` after its first part, or undefined if nothing does. */
function remainingRange(range: KeyRange, first: KeyRange): KeyRange | undefined {
  if (range.reverse) return first.from === range.from ? undefined : { ...range, to: first.from };
  return first.to === range.to ? undefined : { ...range, from: first.to };
}

function missingIndexError({ rewrites }: Directory): FulcrumError {
  return invalidArgument(
    rewrites.length > 0
      ? 'this keyspace cannot be scanned until "fulcrum cassandra migrate --rebuild" has finished building its key index'
      : 'this keyspace cannot be scanned, because it was created with --no-index. Reads and writes by key work. To add the index, run "fulcrum cassandra migrate --rebuild"',
  );
}
