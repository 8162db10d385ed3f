/**
 * Reads records for a backup through the Admin service. Each key is requested from one replica, which queries the
 * others. A failed request is retried on another replica, so nodes may restart during the backup.
 */
import type { Micros } from '../../core/register/ballot.js';
import { nextBatchSize } from '../../core/peers/batch-size.js';
import { retryableRefusal, type FulcrumError } from '../../core/errors.js';
import type { AdminCalls } from '../../ports/admin.js';
import type { BackupEntry } from './part-files.js';
import { RETRY_TIMEOUT_MS, type ReadyNodes } from './ready-nodes.js';

const BATCH_KEYS = { min: 32, max: 1_000 };
const RECORDS_TIMEOUT_MS = 30_000;

export class RecordReader {
  /** The highest clock value that any node has reported. */
  clock: Micros = 0;
  /** How many keys to request from each node per call. The number shrinks if values are large or the link is slow. */
  readonly #batchSizes = new Map<AdminCalls, number>();
  /** Selects which of a key's replicas to query, in the order of their names. Incremented after a failure. */
  #replicaIndex = 0;

  /** @param onMissing - called with each replica that did not respond to a read */
  constructor(
    private readonly nodes: ReadyNodes,
    private readonly onMissing?: (node: string) => void,
  ) {}

  /**
   * Returns the records in the given order, skipping keys without a value. Throws if a key stays unreadable for
   * `RETRY_TIMEOUT_MS`.
   */
  async read(keys: readonly string[]): Promise<readonly BackupEntry[]> {
    const found = new Map<string, Uint8Array>();
    let endMs = performance.now() + RETRY_TIMEOUT_MS;
    await this.nodes.discover();
    for (let left = keys; left.length > 0; left = keys.filter((key) => !found.has(key))) {
      const problem = await this.#readSome(left, found);
      if (problem === undefined) continue;
      if (left.some((key) => found.has(key))) endMs = performance.now() + RETRY_TIMEOUT_MS;
      if (performance.now() > endMs) throw problem;
      this.#replicaIndex += 1;
      await this.nodes.recoverFrom(problem);
    }
    return keys.flatMap((key) => {
      const record = found.get(key)!;
      return record.length === 0 ? [] : [{ key, record }];
    });
  }

  /** Fetches the keys' records from their replicas into `found`. Returns an error if some keys could not be read. */
  async #readSome(keys: readonly string[], found: Map<string, Uint8Array>): Promise<Error | undefined> {
    const shares = new Map<AdminCalls, string[]>();
    let problem: Error | undefined;
    for (const key of keys) {
      // Sorting sends neighbouring keys to the same node, which then reads them as one range.
      const replicas = this.nodes.replicasOf(key).sort();
      const source = this.nodes.ready.get(replicas[this.#replicaIndex % replicas.length] ?? '');
      if (source === undefined) problem = noReplicaReady(key);
      else if (!shares.get(source)?.push(key)) shares.set(source, [key]);
    }
    const asked = [...shares].map(([source, share]) => this.#fetch(source, share, found));
    for (const answer of await Promise.allSettled(asked))
      if (answer.status === 'rejected') problem = answer.reason as Error;
    return problem;
  }

  async #fetch(source: AdminCalls, keys: readonly string[], found: Map<string, Uint8Array>): Promise<void> {
    for (let at = 0; at < keys.length;) {
      const batchSize = this.#batchSizes.get(source) ?? BATCH_KEYS.max;
      const some = keys.slice(at, at + batchSize);
      const startedMs = performance.now();
      const { records, clock, missing } = await source.records(some, RECORDS_TIMEOUT_MS);
      if (records.length === 0) throw noReplicaReady(some[0]!);
      for (const [index, record] of records.entries()) found.set(some[index]!, record);
      for (const node of missing) this.onMissing?.(node);
      this.clock = Math.max(this.clock, clock);
      const fitting = nextBatchSize(batchSize, performance.now() - startedMs, BATCH_KEYS);
      this.#batchSizes.set(source, records.length < some.length ? records.length : Math.min(fitting, batchSize * 2));
      at += records.length;
    }
  }
}

function noReplicaReady(key: string): FulcrumError {
  const message =
    `No replica of ${JSON.stringify(key)} is ready and reachable. Nothing was changed; run the backup again when ` +
    'the replicas are. Part files that were already saved are reused';
  return retryableRefusal('UNAVAILABLE', message);
}
