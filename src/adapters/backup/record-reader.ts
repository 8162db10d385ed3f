/**
 * Reads records for a backup through the Admin service. Each key is requested from one replica, which queries the
 * others. A failed request is retried on another replica, so nodes may restart during the backup.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { Micros } from '../../core/register/ballot.js';
import { nextBatchSize } from '../../core/peers/batch-size.js';
import { Ring } from '../../core/ring.js';
import { isAccessDenied, retryableRefusal, type FulcrumError } from '../../core/errors.js';
import type { AdminCalls, NodeReport } from '../../ports/admin.js';
import type { BackupEntry } from './part-files.js';

interface Source {
  readonly calls: AdminCalls;
  /** How many keys to request from this node per call. The number shrinks if values are large or the link is slow. */
  batchSize: number;
}

/** A connection and the status of the node that it reached. */
interface Reached {
  readonly calls: AdminCalls;
  readonly report: NodeReport;
}

const BATCH_KEYS = { min: 32, max: 1_000 };
const STATUS_TIMEOUT_MS = 2_000;
const RECORDS_TIMEOUT_MS = 30_000;
/** How long a backup retries reading a key, for example while too few of the key's replicas are running. */
const RETRY_TIMEOUT_MS = 30_000;
const PAUSE_MS = 250;
/** How often to connect through a load balancer in search of the nodes, per node of the cluster. */
const DIALS_PER_NODE = 6;

export class RecordReader {
  /** The highest clock value that any node has reported. */
  clock: Micros = 0;
  readonly #calls = new Map<string, AdminCalls>();
  /** Connections through the entry addresses, to nodes whose own address is unreachable. */
  readonly #indirect = new Set<AdminCalls>();

  #ring = new Ring({ nodes: [], replicas: 0 });
  /** The nodes that are ready to serve backup reads, by node name. */
  #sources = new Map<string, Source>();
  /** Selects which of a key's replicas to query, in the order of their names. Incremented after a failure. */
  #replicaIndex = 0;
  #isClosed = false;
  /** A node's rejection of the credentials during the current refresh. */
  #denial: FulcrumError | undefined;

  /**
   * @param addresses - seed nodes; the other nodes are discovered when needed
   * @param onMissing - called with each replica that did not respond to a read
   * @param entries - addresses that may lead to any node, such as a load balancer's
   */
  constructor(
    private addresses: readonly string[],
    private readonly open: (address: string) => AdminCalls,
    private readonly onMissing?: (node: string) => void,
    private readonly entries: readonly string[] = [],
  ) {}

  /** Closes the connections. Reads in flight fail without a retry. */
  close(): void {
    this.#isClosed = true;
    for (const calls of [...this.#calls.values(), ...this.#indirect]) calls.close();
  }

  /**
   * Returns the records in the given order, skipping keys without a value. Throws if a key stays unreadable for
   * `RETRY_TIMEOUT_MS`.
   */
  async read(keys: readonly string[]): Promise<readonly BackupEntry[]> {
    const found = new Map<string, Uint8Array>();
    let endMs = performance.now() + RETRY_TIMEOUT_MS;
    if (this.#sources.size === 0) await this.#refreshNodes();
    for (let left = keys; left.length > 0; left = keys.filter((key) => !found.has(key))) {
      const problem = await this.#readSome(left, found);
      if (problem === undefined) continue;
      if (left.some((key) => found.has(key))) endMs = performance.now() + RETRY_TIMEOUT_MS;
      if (performance.now() > endMs) throw problem;
      this.#replicaIndex += 1;
      await pause(PAUSE_MS);
      if (this.#isClosed) throw problem;
      await this.#refreshNodes();
    }
    return keys.flatMap((key) => {
      const record = found.get(key)!;
      return record.length === 0 ? [] : [{ key, record }];
    });
  }

  /** Fetches the keys' records from their replicas into `found`. Returns an error if some keys could not be read. */
  async #readSome(keys: readonly string[], found: Map<string, Uint8Array>): Promise<Error | undefined> {
    if (this.#sources.size === 0) return noReplicaReady(keys[0]!);
    const shares = new Map<Source, string[]>();
    let problem: Error | undefined;
    for (const key of keys) {
      // Sorting sends neighbouring keys to the same node, which then reads them as one range.
      const replicas = this.#ring
        .replicasOf(key)
        .filter((id) => this.#sources.has(id))
        .sort();
      const source = this.#sources.get(replicas[this.#replicaIndex % replicas.length] ?? '');
      if (source === undefined) problem = noReplicaReady(key);
      else if (!shares.get(source)?.push(key)) shares.set(source, [key]);
    }
    const asked = [...shares].map(([source, share]) => this.#fetch(source, share, found));
    for (const answer of await Promise.allSettled(asked))
      if (answer.status === 'rejected') problem = answer.reason as Error;
    return problem;
  }

  async #fetch(source: Source, keys: readonly string[], found: Map<string, Uint8Array>): Promise<void> {
    for (let at = 0; at < keys.length;) {
      const some = keys.slice(at, at + source.batchSize);
      const startedMs = performance.now();
      const { records, clock, missing } = await source.calls.records(some, RECORDS_TIMEOUT_MS);
      if (records.length === 0) throw noReplicaReady(some[0]!);
      for (const [index, record] of records.entries()) found.set(some[index]!, record);
      for (const node of missing) this.onMissing?.(node);
      this.clock = Math.max(this.clock, clock);
      const fitting = nextBatchSize(source.batchSize, performance.now() - startedMs, BATCH_KEYS);
      source.batchSize = records.length < some.length ? records.length : Math.min(fitting, source.batchSize * 2);
      at += records.length;
    }
  }

  /** Refreshes the hash ring and the set of ready nodes. Throws if every node that answers denies access. */
  async #refreshNodes(): Promise<void> {
    const direct = await this.#reach(this.addresses.map((address) => this.#callsTo(address)));
    const reached = await this.#reachOthers(direct);
    const known = reached[0]?.report;
    const denial = this.#denial;
    this.#denial = undefined;
    if (known === undefined && denial !== undefined) throw denial;
    if (known === undefined) return;
    this.addresses = known.nodes.map(({ address }) => address);
    this.#ring = new Ring({
      ...known.members,
      nodes: known.nodes.map(({ id }) => id),
      replicas: known.replicas,
      lost: [],
    });
    this.#sources = new Map(
      reached
        .filter(({ report }) => report.ready)
        .map(({ calls, report: { node } }) => [
          node,
          { calls, batchSize: this.#sources.get(node)?.batchSize ?? BATCH_KEYS.max },
        ]),
    );
  }

  /**
   * Adds the nodes that can be reached only through an entry address. A load balancer chooses a node for each
   * connection, so this connects repeatedly and keeps one connection per node.
   */
  async #reachOthers(direct: readonly Reached[]): Promise<Reached[]> {
    const reached = new Map<string, Reached>();
    const add = (some: readonly Reached[]): void => {
      for (const one of some) if (!reached.has(one.report.node)) reached.set(one.report.node, one);
    };
    add([...direct, ...(await this.#reach([...this.#indirect]))]);
    const members = (): number => [...reached.values()][0]?.report.nodes.length ?? Infinity;
    for (const entry of this.entries.filter((address) => !this.addresses.includes(address))) {
      for (let dials = 0; reached.size < members() && dials < DIALS_PER_NODE * members(); dials += 1) {
        if (this.#isClosed) break;
        const calls = this.open(entry);
        this.#indirect.add(calls);
        const answered = await this.#reach([calls]);
        if (answered.length === 0) break;
        add(answered);
      }
    }
    const used = new Set([...reached.values()].map(({ calls }) => calls));
    for (const calls of this.#indirect) if (!used.has(calls) && this.#indirect.delete(calls)) calls.close();
    return [...reached.values()];
  }

  /** Asks each connection for its node's status, and omits those that fail. */
  async #reach(connections: readonly AdminCalls[]): Promise<Reached[]> {
    const asked = connections.map(async (calls) => ({ calls, report: await calls.status(STATUS_TIMEOUT_MS) }));
    const reached: Reached[] = [];
    for (const answer of await Promise.allSettled(asked)) {
      if (answer.status === 'fulfilled') reached.push(answer.value);
      else if (isAccessDenied(answer.reason)) this.#denial = answer.reason;
    }
    return reached;
  }

  #callsTo(address: string): AdminCalls {
    const calls = this.#calls.get(address) ?? this.open(address);
    this.#calls.set(address, calls);
    return calls;
  }
}

function noReplicaReady(key: string): FulcrumError {
  const message =
    `No replica of ${JSON.stringify(key)} is ready and reachable. Nothing was changed; run the backup again when ` +
    'the replicas are. Part files that were already saved are reused';
  return retryableRefusal('UNAVAILABLE', message);
}
