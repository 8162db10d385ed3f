/**
 * The ordered key index for scans, hashed into several partitions. A key is indexed before its value is written: a scan
 * can skip an entry without a value, but would never find a value without an entry.
 */
import { hashText } from '../../core/hash.js';
import type { Level } from '../../core/level.js';
import type { ListReply, ListRequest } from '../../core/request.js';
import { compareIn, publicRange } from '../../core/scan/key-range.js';
import type { Clock } from '../../ports/clock.js';
import type { Cql } from './cql.js';
import { keysBetween, LIST_KEY } from './schema.js';
import type { ServerClock } from './server-clock.js';

/** How long a client assumes that a key it indexed is still in the index. */
export const LISTED_FOR_MS = 600_000;
/** Capacity of the cache of recently indexed keys. */
const CACHED_KEYS_MAX = 100_000;
/**
 * Extra keys that a scan fetches from each index partition. Keys are spread unevenly, and a page of results ends as
 * soon as one partition's keys run out.
 */
const SPARE = 4;

const RANKS: Readonly<Record<Level, number>> = { ONE: 1, QUORUM: 2, ALL: 3 };

interface KeyIndexDeps {
  readonly cql: Cql;
  readonly clock: Clock;
  readonly time: ServerClock;
  readonly buckets: number;
}

export class KeyIndex {
  readonly #listed = new Map<string, { readonly rank: number; readonly atMs: number }>();

  constructor(private readonly parts: KeyIndexDeps) {}

  /** Adds a key to the index. Await this before writing the key's value at the same level. */
  async add(key: string, level: Level, timeoutMs: number): Promise<void> {
    const { cql, clock, time, buckets } = this.parts;
    const [rank, atMs] = [RANKS[level], clock.monotonicMs()];
    const known = this.#listed.get(key);
    if (known !== undefined && known.rank >= rank && atMs - known.atMs < LISTED_FOR_MS) return;
    await cql.run(LIST_KEY, [bucketOf(key, buckets), key, BigInt(time.now())], level, Math.max(1, timeoutMs));
    this.#listed.delete(key);
    if (this.#listed.size >= CACHED_KEYS_MAX) this.#listed.delete(this.#listed.keys().next().value!);
    this.#listed.set(key, { rank, atMs });
  }

  /**
   * Returns one page of a key scan by merging all index partitions. The page ends at the last key that every
   * partition's results cover.
   */
  async page({ level = 'QUORUM', limit, timeoutMs, ...asked }: ListRequest): Promise<ListReply> {
    const { cql, buckets } = this.parts;
    const range = publicRange(asked);
    if (range === undefined) return { kind: 'keys', keys: [], deleted: [], through: null };
    const { from, to, reverse } = range;
    const share = Math.ceil((2 * limit) / buckets) + SPARE;
    const statement = keysBetween(to, reverse);
    const parts = await Promise.all(
      Array.from({ length: buckets }, async (_, bucket) => {
        const values = to === '' ? [bucket, from, share] : [bucket, from, to, share];
        const { rows } = await cql.run(statement, values, level, timeoutMs);
        return rows.map(({ key }) => key as string);
      }),
    );
    let through: string | null = null;
    for (const keys of parts) {
      const last = keys[share - 1];
      if (last !== undefined && (through === null || compareIn(range, last, through) < 0)) through = last;
    }
    const isRead = (key: string): boolean => through === null || compareIn(range, key, through) <= 0;
    const keys = parts.flat().filter(isRead);
    return { kind: 'keys', keys: keys.sort((a, b) => compareIn(range, a, b)), deleted: [], through, doubtful: true };
  }
}

export function bucketOf(key: string, buckets: number): number {
  return hashText(key) % buckets;
}
