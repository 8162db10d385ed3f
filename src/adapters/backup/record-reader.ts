/**
 * Reads records for a backup through the Admin service. Each key is requested from one replica, which queries the
 * others unless it holds the listed ballot. A failed request is retried on another replica, so nodes may restart during
 * the backup.
 */
import type { Micros } from '../../core/register/ballot.js';
import { nextBatchSize } from '../../core/peers/batch-size.js';
import { retryableRefusal, type FulcrumError } from '../../core/errors.js';
import type { AdminCalls, RecordsRequest } from '../../ports/admin.js';
import type { BackupEntry } from './part-files.js';
import { RETRY_TIMEOUT_MS, type ReadyNodes } from './ready-nodes.js';

const BATCH_KEYS = { min: 32, max: 1_000 };
const RECORDS_TIMEOUT_MS = 30_000;

/** The records that have arrived and have not been yielded yet, by the index of their key. */
type FetchedRecords = (Uint8Array | undefined)[];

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
   * Returns the records in the given order, skipping keys that have none. Throws if a key stays unreadable for
   * `RETRY_TIMEOUT_MS`.
   */
  async read(
    keys: readonly string[],
    options?: Omit<RecordsRequest, 'keys' | 'ballots'>,
  ): Promise<readonly BackupEntry[]> {
    const entries: BackupEntry[] = [];
    for await (const batch of this.batches({ keys, ballots: [], ...options })) entries.push(...batch);
    return entries;
  }

  /** Like {@link read}, but yields after each round of requests, which limits the memory that large values take. */
  async *batches(request: RecordsRequest): AsyncGenerator<readonly BackupEntry[], void> {
    const { keys } = request;
    const found: FetchedRecords = keys.map(() => undefined);
    await this.nodes.discover();
    for (let next = 0; next < keys.length;) {
      await this.#readAtLeastOne(request, next, found);
      const entries: BackupEntry[] = [];
      for (let record = found[next]; record !== undefined; record = found[++next]) {
        if (record.length > 0) entries.push({ key: keys[next]!, record });
        found[next] = undefined;
      }
      yield entries;
    }
  }

  /** Repeats rounds of requests until `found` has the record at the index `first`. */
  async #readAtLeastOne(request: RecordsRequest, first: number, found: FetchedRecords): Promise<void> {
    let endMs = Infinity;
    while (found[first] === undefined) {
      const replicaIndex = this.#replicaIndex;
      const problem = await this.#readSome(request, first, found);
      if (problem === undefined) return;
      if (performance.now() > endMs) throw problem;
      endMs = Math.min(endMs, performance.now() + RETRY_TIMEOUT_MS);
      // Concurrent requests that fail on one replica must not skip the next one.
      if (this.#replicaIndex === replicaIndex) this.#replicaIndex += 1;
      await this.nodes.recoverFrom(problem);
    }
  }

  /** Sends one request to each node that has keys to read. Returns an error if some keys could not be read. */
  async #readSome(request: RecordsRequest, first: number, found: FetchedRecords): Promise<Error | undefined> {
    const { keys } = request;
    const sources = new Map<readonly string[], AdminCalls | undefined>();
    const shares = new Map<AdminCalls, number[]>();
    let problem: Error | undefined;
    for (let at = first; at < keys.length; at += 1) {
      if (found[at] !== undefined) continue;
      const replicas = this.nodes.replicasOf(keys[at]!);
      // Sorting sends neighbouring keys to the same node, which then reads them as one range.
      if (!sources.has(replicas))
        sources.set(replicas, this.nodes.ready.get(replicas.toSorted()[this.#replicaIndex % replicas.length] ?? ''));
      const source = sources.get(replicas);
      if (source === undefined) problem ??= noReplicaReady(keys[at]!);
      else if (!shares.get(source)?.push(at)) shares.set(source, [at]);
    }
    const asked = [...shares].map(([source, share]) => this.#fetch(source, request, share, found));
    for (const answer of await Promise.allSettled(asked))
      if (answer.status === 'rejected') problem = answer.reason as Error;
    return problem;
  }

  async #fetch(
    source: AdminCalls,
    request: RecordsRequest,
    share: readonly number[],
    found: FetchedRecords,
  ): Promise<void> {
    const batchSize = this.#batchSizes.get(source) ?? BATCH_KEYS.max;
    const some = share.slice(0, batchSize);
    const keys = some.map((at) => request.keys[at]!);
    const ballots = request.ballots.length === 0 ? [] : some.map((at) => request.ballots[at]!);
    const startedMs = performance.now();
    const { records, clock, missing } = await source.records({ ...request, keys, ballots }, RECORDS_TIMEOUT_MS);
    if (records.length === 0) throw noReplicaReady(keys[0]!);
    for (let index = 0; index < records.length; index += 1) found[some[index]!] = records[index];
    for (const node of missing) this.onMissing?.(node);
    this.clock = Math.max(this.clock, clock);
    const fitting = nextBatchSize(batchSize, performance.now() - startedMs, BATCH_KEYS);
    this.#batchSizes.set(source, records.length < some.length ? records.length : Math.min(fitting, batchSize * 2));
  }
}

function noReplicaReady(key: string): FulcrumError {
  const message =
    `No replica of ${JSON.stringify(key)} is ready and reachable. Nothing was changed; run the command again when ` +
    'the replicas are. A backup reuses the part files that it has saved';
  return retryableRefusal('UNAVAILABLE', message);
}
