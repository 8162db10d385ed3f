/** Copies the strings of a running Redis database, with their TTLs. It sends only read commands to Redis. */
import { VALUE_BYTES_MAX } from '../../core/defaults.js';
import { isTtl, keyProblem } from '../../core/limits/key-value-limits.js';
import { CommandArgs } from '../../edge/redis/resp/command-args.js';
import { withDatabasePrefix } from '../../edge/redis/rules/databases.js';
import { keyFromArgument } from '../../edge/redis/rules/key-names.js';
import type { CopyDestination } from './copy-destination.js';
import { keyRefusalReason, type RedisSource } from './redis-source.js';
import { StoredKeyCounter } from './stored-key-counter.js';

/** Number of keys requested per SCAN call. The values of all these keys are held in memory at the same time. */
const KEYS_PER_SCAN = 256;
const EXAMPLES_MAX = 3;

interface SkippedKeys {
  count: number;
  readonly examples: string[];
}

export class RedisCopy {
  /** Keys that SCAN listed. Each one ends as stored, vanished or skipped. */
  read = 0;
  readonly stored = new StoredKeyCounter();
  /** Keys that expired or were deleted between listing and reading. */
  vanished = 0;
  /** Keys that cannot be copied, by Redis type or other reason. */
  readonly skipped = new Map<string, SkippedKeys>();

  /** `database` is the destination's database. */
  constructor(
    private readonly source: RedisSource,
    readonly database: number,
  ) {}

  /** Copies every key, and calls `onProgress` with the number of keys handled so far. */
  async run(to: CopyDestination, onProgress: (keys: number) => void): Promise<void> {
    let cursor = '0';
    do {
      const [next, keys] = await this.source.send<[Buffer, Buffer[]]>(['SCAN', cursor, 'COUNT', String(KEYS_PER_SCAN)]);
      const outcomes = await Promise.allSettled(keys.map((key) => this.#copy(key, to)));
      for (const outcome of outcomes) if (outcome.status === 'rejected') throw outcome.reason;
      onProgress((this.read += keys.length));
      cursor = next.toString();
    } while (cursor !== '0');
  }

  async #copy(name: Buffer, to: CopyDestination): Promise<void> {
    const key = keyFromArgument(CommandArgs.of([name]), 0);
    try {
      await this.#copyString(name, key, to);
    } catch (error) {
      // SCAN also lists the keys outside the user's key patterns.
      const reason = keyRefusalReason(error);
      if (reason === undefined) throw error;
      this.#skip(reason, key);
    }
  }

  async #copyString(name: Buffer, key: string, to: CopyDestination): Promise<void> {
    const storedKey = withDatabasePrefix(this.database, key);
    const type = await this.source.send<string>(['TYPE', name]);
    if (type !== 'string' && type !== 'none') return this.#skip(type, key);
    if (keyProblem(storedKey) !== undefined) return this.#skip('key empty or too long', key);
    // Redis strings can be 512 MiB, so the size is checked before the value is read.
    if ((await this.source.send<number>(['STRLEN', name])) > VALUE_BYTES_MAX)
      return this.#skip('value over 1 MiB', key);
    const current = await to.read(storedKey);
    const [value, leftMs] = await Promise.all([
      this.source.send<Buffer | null>(['GET', name]),
      this.source.send<number>(['PTTL', name]),
    ]);
    // PTTL is -1 for a key without expiry, and -2 for a missing key.
    if (value === null || leftMs === -2 || leftMs === 0) {
      this.vanished += 1;
      return;
    }
    const ttlMs = leftMs === -1 ? undefined : leftMs;
    if (ttlMs !== undefined && !isTtl(ttlMs)) return this.#skip('TTL over 100 years', key);
    const result = await to.replace(current, { value, ttlMs });
    if (result === undefined) return this.#skip('held lock in the destination', key);
    this.stored.add(result);
  }

  #skip(reason: string, key: string): void {
    const skipped = this.skipped.get(reason) ?? { count: 0, examples: [] };
    this.skipped.set(reason, skipped);
    skipped.count += 1;
    if (skipped.examples.length < EXAMPLES_MAX) skipped.examples.push(key.slice(0, 100));
  }
}
